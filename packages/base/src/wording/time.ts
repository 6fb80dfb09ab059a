/** Formats durations and times for people. */

/** Round upper bounds up, and lower bounds and remaining times down, so that the displayed bound still holds. */
export type Rounding = 'nearest' | 'up' | 'down';

const rounders = { nearest: Math.round, up: Math.ceil, down: Math.floor } as const;

const secondMs = 1_000;
const minuteMs = 60 * secondMs;
const hourMs = 60 * minuteMs;
const dayMs = 24 * hourMs;

/** `3.2 ms`, `640 ms`, `2.4 s`, `48 s`, `1 min 19 s`, `3 h 5 min`, `2 days 11 h`, `12 days`. */
export function formatSpan(spanMs: number, rounding: Rounding = 'nearest'): string {
  const round = rounders[rounding];
  // The unit is chosen after rounding, so that 999.7 ms is not shown as "1000 ms".
  const ms = spanMs < 10 ? round(spanMs * 10) / 10 : round(spanMs);
  if (ms < secondMs) return `${ms} ms`;
  const tenths = round(spanMs / 100);
  if (tenths < 100) return `${(tenths / 10).toFixed(1)} s`;
  const seconds = round(spanMs / secondMs);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3_600) return inTwoUnits(seconds, 60, 'min', 's');
  const minutes = round(spanMs / minuteMs);
  if (minutes < 48 * 60) return inTwoUnits(minutes, 60, 'h', 'min');
  const hours = round(spanMs / hourMs);
  return hours < 10 * 24 ? inTwoUnits(hours, 24, 'days', 'h') : `${round(spanMs / dayMs)} days`;
}

function inTwoUnits(count: number, perLarge: number, large: string, small: string): string {
  const whole = `${Math.floor(count / perLarge)} ${large}`;
  return count % perLarge === 0 ? whole : `${whole} ${count % perLarge} ${small}`;
}

/** `2027-03-01 03:00:00` in UTC, or only the time of day if the date is that of `referenceMs`. */
export function formatMoment(ms: number, referenceMs?: number): string {
  const [date, time] = partsOf(ms);
  if (date === undefined || time === undefined) return 'unknown';
  return referenceMs !== undefined && partsOf(referenceMs)[0] === date ? time : `${date} ${time}`;
}

function partsOf(ms: number): readonly string[] {
  // `toJSON` returns null for a time out of range, where `toISOString` would throw.
  // eslint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  return (new Date(ms).toJSON() as string | null)?.split(/[T.]/) ?? [];
}

/** Such as `2027-03-01T03:00:00Z`, the form of `HERALD_DUE`. */
export function formatTime(ms: number): string {
  // eslint-disable-next-line no-restricted-globals -- converts a given time, and reads no clock
  return new Date(ms).toISOString().replace('.000Z', 'Z');
}
