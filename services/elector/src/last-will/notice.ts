/**
 * The file of `--standby`, which marks a machine as the leader. The guardian loads this file, so it
 * imports only Node's own modules.
 */
import { readFile, rename, rm, writeFile } from 'node:fs/promises';

export interface Notice {
  readonly path: string;
  /** Contains the epoch, which distinguishes this notice from a successor's at the same path. */
  readonly text: string;
}

export const draftOf = (path: string): string => `${path}.part`;

/** Whether some build of Herald has written this. A power failure can leave the file empty. */
export function isNotice(text: string): boolean {
  return /^(HERALD_ELECTION=.+\nHERALD_LINEAGE=\d+\nHERALD_EPOCH=\d+\n)?$/.test(text);
}

/**
 * The file appears complete, or not at all if the leadership is over by then.
 *
 * @throws Error if another program has put a file there
 */
export async function writeNotice({ path, text }: Notice, isLeader: () => boolean): Promise<void> {
  for (const file of [draftOf(path), path]) {
    if (isNotice((await textOf(file)) ?? '')) continue;
    throw new Error(`--standby: ${file} exists, and Herald did not write it`);
  }
  await writeFile(draftOf(path), text);
  try {
    if (isLeader()) await rename(draftOf(path), path);
  } catch (error) {
    // If this process was stopped until its deadline, the guardian has removed the draft.
    if (isLeader()) throw error;
  }
}

/** Leaves the file of another leadership alone. */
export async function removeNotice({ path, text }: Notice): Promise<void> {
  for (const file of [draftOf(path), path]) {
    const found = await readFile(file, 'utf8').catch(() => text);
    if (found === text) await rm(file, { force: true });
  }
}

/** Removes the file of any leadership, and no other file. */
export async function removeNotices(path: string): Promise<void> {
  for (const file of [draftOf(path), path]) {
    const found = await textOf(file);
    if (found !== undefined && isNotice(found)) await rm(file, { force: true });
  }
}

/** Undefined if there is no such file. */
function textOf(file: string): Promise<string | undefined> {
  return readFile(file, 'utf8').catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  });
}
