/**
 * The one way to open and close a file in the background. The linter forbids the others.
 *
 * Yarn 4 replaces Node's `FileHandle` with a class of its own. That has no `Symbol.asyncDispose`,
 * its `sync` throws, and its `read` reads nothing unless it is given a length. So the handle stays
 * in this file.
 *
 * Prefer this to a plain `readFile` if the disk may hang, because Node 26 does not list that call
 * among the requests that a command checks before its exit.
 */
import { closeSync, fsync, openSync, readSync } from 'node:fs';
// eslint-disable-next-line no-restricted-syntax -- the one place
import { open } from 'node:fs/promises';
import { promisify } from 'node:util';

/** The limit of every file that is read whole. It is about four times the size of a trust store with all public CAs. */
export const fileBytesMax = 1_048_576;
const chunkBytes = 65_536;

export interface OpenFile {
  /** @throws Error if the file exceeds `fileBytesMax` */
  readAll(): Promise<Buffer>;
  readStart(bytesMax: number): Promise<Buffer>;
  write(text: string): Promise<void>;
  /** Resolves when the disk holds what was written. */
  sync(): Promise<void>;
}

/** Opens a file or a folder as Node's `open` does, and closes it when `use` has settled. */
export async function withFile<Result>(
  path: string,
  { flags, mode }: { readonly flags: string | number; readonly mode?: number },
  use: (file: OpenFile) => Promise<Result>,
): Promise<Result> {
  const handle = await open(path, flags, mode);
  try {
    return await use({
      readAll: async () => {
        const chunk = Buffer.allocUnsafe(chunkBytes);
        for (let all = Buffer.alloc(0); ;) {
          const { bytesRead } = await handle.read(chunk, 0, chunkBytes, null);
          if (bytesRead === 0) return all;
          all = Buffer.concat([all, chunk.subarray(0, bytesRead)]);
          checkFileSize(all.length);
        }
      },
      readStart: async (bytesMax) => {
        const { buffer, bytesRead } = await handle.read(Buffer.alloc(bytesMax), 0, bytesMax, 0);
        return buffer.subarray(0, bytesRead);
      },
      write: (text) => handle.writeFile(text),
      sync: () => promisify(fsync)(handle.fd),
    });
  } finally {
    await handle.close();
  }
}

/** Like `readAll`, but blocks. Both count the bytes as they arrive, because a pipe has no size. */
export function readAllSync(path: string): Buffer {
  const descriptor = openSync(path, 'r');
  try {
    const chunk = Buffer.allocUnsafe(chunkBytes);
    for (let all = Buffer.alloc(0); ;) {
      const bytesRead = readSync(descriptor, chunk, 0, chunkBytes, null);
      if (bytesRead === 0) return all;
      all = Buffer.concat([all, chunk.subarray(0, bytesRead)]);
      checkFileSize(all.length);
    }
  } finally {
    closeSync(descriptor);
  }
}

export function checkFileSize(bytes: number): void {
  if (bytes > fileBytesMax) throw new Error(`it must be at most ${fileBytesMax} bytes long`);
}
