/**
 * The file of `--standby`, which marks a machine as the leader. The guardian loads this file, so it
 * imports only Node's own modules.
 */
import { createReadStream } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';

export interface Notice {
  readonly path: string;
  /**
   * The file's content. It includes the epoch, which distinguishes this file from a successor's at
   * the same path.
   */
  readonly text: string;
}

/** A notice has at most some 200 bytes, so this much is enough to recognise another file. */
const readBytesMax = 4_096;

export const draftOf = (path: string): string => `${path}.part`;

/**
 * Whether any version of Herald could have written this text. Empty text counts, because a power
 * failure can leave the file empty.
 */
export function isNotice(text: string): boolean {
  return /^(HERALD_ELECTION=.+\nHERALD_LINEAGE=\d+\nHERALD_EPOCH=\d+\n)?$/.test(text);
}

/**
 * Writes the file atomically. It does not appear if the leadership is over by then.
 *
 * @throws Error if another program has put a file there
 */
export async function writeNotice({ path, text }: Notice, isLeader: () => boolean): Promise<void> {
  for (const file of [draftOf(path), path]) {
    if (isNotice((await textOf(file)) ?? '')) continue;
    throw new Error(`--standby: ${file} exists, and Herald did not write it`);
  }
  await writeFile(draftOf(path), text).catch((cause: unknown) => {
    // Node names no file if the disk is full.
    throw new Error(`--standby: cannot write ${path}: ${(cause as Error).message}`, { cause });
  });
  try {
    if (isLeader()) await rename(draftOf(path), path);
  } catch (error) {
    // Ignore the error if the leadership is over. If this process was frozen past its deadline, the
    // guardian has removed the temporary file.
    if (isLeader()) throw error;
  }
}

/** Leaves the file of another leadership alone. */
export async function removeNotice({ path, text }: Notice): Promise<void> {
  for (const file of [draftOf(path), path]) {
    const found = await readStart(file).catch(() => text);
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
  return readStart(file).catch((error: unknown) => {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  });
}

async function readStart(file: string): Promise<string> {
  const stream = createReadStream(file, { encoding: 'utf8', end: readBytesMax - 1 });
  return (await stream.toArray()).join('');
}
