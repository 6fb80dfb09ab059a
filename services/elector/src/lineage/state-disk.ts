/** Access to the files of a state folder. The simulator replaces it with files in memory. */
import { mkdir, open, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';

export interface StateDisk {
  /** @throws Error with the code `ENOENT` if the folder is not there */
  list(folder: string): Promise<readonly string[]>;
  read(path: string): Promise<string>;
  /** Makes the folder if it is not there. A crash leaves the previous file or the new one. */
  replace(folder: string, name: string, text: string): Promise<void>;
}

export const realDisk: StateDisk = {
  list: (folder) => readdir(folder),
  read: readText,
  replace: replaceFile,
};

/** Node 26 does not list a plain `readFile` among its requests, so an exit would wait for a hanging disk unawares. */
async function readText(path: string): Promise<string> {
  await using file = await open(path);
  return await file.readFile('utf8');
}

async function replaceFile(folder: string, name: string, text: string): Promise<void> {
  await mkdir(folder, { recursive: true });
  const part = join(folder, `${name}.part`);
  await writeSynced(part, text);
  await rename(part, join(folder, name));
  await using directory = await open(folder);
  await directory.sync();
}

async function writeSynced(path: string, text: string): Promise<void> {
  await using file = await open(path, 'w', 0o600);
  await file.writeFile(text);
  await file.sync();
}
