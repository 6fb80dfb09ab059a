/** Writes the report of `herald dev --json FILE`. */
import { rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { whyNotOwn, whyNotWritable } from '@herald/program';

/**
 * Why the report cannot be written to this file; undefined if it can, and would replace at most an
 * earlier report. Checked before anything starts.
 */
export function whyNoReportIn(file: string): string | undefined {
  return (
    whyNotWritable(dirname(file)) ??
    whyNotOwn(file, isReport) ??
    whyNotOwn(`${file}.part`, isReport)
  );
}

function isReport(text: string): boolean {
  return ['nodes', 'electors', 'changes'].every((field) => text.includes(`\n  "${field}": `));
}

/** Writes the file atomically, so that no reader sees half a report. */
export async function writeJsonFile(file: string, value: unknown): Promise<void> {
  await writeFile(`${file}.part`, `${JSON.stringify(value, undefined, 2)}\n`);
  await rename(`${file}.part`, file);
}
