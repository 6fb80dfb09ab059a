/** Priorities for systemd's journal. It takes `<3>` at the start of a line as the priority, and stores the rest. */
import { fstatSync } from 'node:fs';

const priorities: Readonly<Record<string, number>> = {
  fatal: 2,
  error: 3,
  warn: 4,
  info: 6,
  debug: 7,
  trace: 7,
};

/** Child processes inherit `JOURNAL_STREAM` even if their output is redirected, so the file has to match it. */
export function isJournal(descriptor: number): boolean {
  const stream = process.env['JOURNAL_STREAM'];
  if (stream === undefined) return false;
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  return stream === `${dev}:${ino}`;
}

export function withPriority(text: string, level: string): string {
  const priority = priorities[level];
  return priority === undefined ? text : text.replace(/(?<=^|\n)(?=[^\n])/g, `<${priority}>`);
}

/** The level of a JSON log line, which is its first field. */
export function levelOf(line: string): string {
  return /^\{"level":"(\w+)"/.exec(line)?.[1] ?? '';
}
