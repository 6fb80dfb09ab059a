/** A machine's state folder. A write takes time, and is lost if its process dies before it ends. */
import { join } from 'node:path';
import type { VirtualProcess } from './virtual-process.ts';
import type { StateDisk } from '#src/lineage/index';

export class VirtualDisk {
  /** How long a write takes. */
  writeMs = 20;
  readonly files = new Map<string, string>();

  of(process: VirtualProcess): StateDisk {
    const { files } = this;
    return {
      list: (folder) =>
        Promise.resolve([...files.keys()].map((path) => path.slice(folder.length + 1))),
      read: (path) => Promise.resolve(files.get(path) ?? ''),
      replace: (folder, name, text) =>
        new Promise((resolve) => {
          process.receive(this.writeMs, () => {
            files.set(join(folder, name), text);
            resolve();
          });
        }),
    };
  }
}
