/** Writes the report of `herald dev --json FILE`. */
import { rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { whyNotOwn, whyNotWritable } from '@herald/program';

/**
 * Returns why the report cannot be written to this file. Returns undefined if the file can be
 * written, and either is new or holds an earlier report. The lab checks this before it starts
 * anything.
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
