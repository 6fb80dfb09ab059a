/** Formats numbers, lists and texts from other processes for display. */

/**
 * Matches invisible characters. Joiners after a non-ASCII character are exempt, because emoji and
 * some scripts need them.
 */
const invisible = /(?!(?<=\P{ASCII})\p{Join_Control})[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Parses JSON from the node. Invisible characters are escaped, because they could reorder the text around them. */
export function parseVisible(json: string): unknown {
  return JSON.parse(json, (_key, value: unknown) =>
    typeof value === 'string' ? value.replace(invisible, escaped) : value,
  );
}

function escaped(character: string): string {
  return character
    .split('')
    .map((unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`)
    .join('');
}

/** `3.2 ms`, `640 ms`, `2.4 s`, `48 s`, `2 min 14 s`, `3 h 5 min`, `12 days`. */
export function formatSpan(ms: number): string {
  if (ms === 0) return '0 ms';
  if (ms < 10) return `${ms.toFixed(1)} ms`;
  if (ms < 1_000) return `${Math.round(ms)} ms`;
  if (ms < 9_950) return `${(ms / 1_000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1_000);
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3_600) return `${Math.floor(seconds / 60)} min ${seconds % 60} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 48 * 60) return `${Math.floor(minutes / 60)} h ${minutes % 60} min`;
  return `${Math.floor(minutes / 60 / 24)} days`;
}

export function counted(count: number, what: string): string {
  return `${count.toLocaleString('en')} ${what}${count === 1 ? '' : 's'}`;
}

/** `a, b, c and 5 more`. */
export function listed(names: readonly string[], count = names.length, namedMax = 8): string {
  // If only one name would be left out, show it, because it takes no more room than "1 more".
  const named = names.slice(0, count === namedMax + 1 ? count : namedMax);
  const more = count - named.length;
  return named.join(', ') + (more > 0 ? ` and ${more.toLocaleString('en')} more` : '');
}
