/** The file of `--standby`, which marks a machine as the leader. For the guardian: only Node's own modules. */
import { readFile, rename, rm, writeFile } from 'node:fs/promises';

export interface Notice {
  readonly path: string;
  /** Holds the epoch, so it tells this notice from that of a successor with the same path. */
  readonly text: string;
}

const draftOf = (path: string): string => `${path}.part`;

/** The file appears complete, or not at all if the leadership is over by then. */
export async function writeNotice({ path, text }: Notice, isLeader: () => boolean): Promise<void> {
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
