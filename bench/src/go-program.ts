import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { TestbedError } from '@herald/testbed';

/** Builds a Go program of `bench/concurrency` into `file`; undefined if Go is not installed. */
export function buildGoProgram(folder: string, file: string): string | undefined {
  if (spawnSync('go', ['version']).status !== 0) return undefined;
  const cwd = fileURLToPath(new URL(`../concurrency/${folder}`, import.meta.url));
  const { status, stderr } = spawnSync('go', ['build', '-o', file], { cwd, encoding: 'utf8' });
  if (status !== 0) throw new TestbedError('failed', `go build: ${stderr}`);
  return file;
}
