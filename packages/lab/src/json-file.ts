/** `herald dev --json FILE`. */
import { rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { whyNotOwn, whyNotWritable } from '@herald/program';

/** Asked before anything starts. Undefined when the file can be written, and replaces nothing but an earlier report. */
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

/** Whole or not at all: nobody reads half a report. */
export async function writeJsonFile(file: string, value: unknown): Promise<void> {
  await writeFile(`${file}.part`, `${JSON.stringify(value, undefined, 2)}\n`);
  await rename(`${file}.part`, file);
}
