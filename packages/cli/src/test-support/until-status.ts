import { runHere } from '@herald/program/test-support';
import { runUntil } from '@herald/testbed';
import { createProgram } from '../program.ts';

/** Repeats `herald status` with these options, until its exit code and output match. */
export function untilStatus(
  options: readonly string[],
  code: number,
  ...patterns: readonly RegExp[]
): Promise<void> {
  return runUntil(
    patterns.join(),
    () => runHere(createProgram(), ['status', '--timeout', '20s', ...options]),
    ({ exit, stdout }) => exit === code && patterns.every((pattern) => pattern.test(stdout)),
  );
}
