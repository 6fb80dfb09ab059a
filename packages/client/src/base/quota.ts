/** Counts the pending calls or the listeners of all clients of this process, because they share its heap. */
import { getHeapStatistics } from 'node:v8';
import { resourceLimits } from 'node:worker_threads';
import { clientLimits } from './tuning.ts';

// V8's limit includes the young generation, which holds nothing for long. By default that is a small part. But it keeps
// its size, of up to 192 MiB, if a program sets that of the old generation, which V8 does not report.
const { heap_size_limit: limitBytes } = getHeapStatistics();
const flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
const flag = /^.*--max.old.space.size=([1-9]\d*)/s.exec(flags)?.[1];
const setBytes = Number(flag ?? resourceLimits.maxOldGenerationSizeMb ?? Infinity) * 2 ** 20;
// A size that does not fit the limit is not in force. The program may have set NODE_OPTIONS only for its children.
const capBytes = limitBytes - setBytes <= 192 * 2 ** 20 ? setBytes : Infinity;
const heapBytes = Math.min(capBytes, Math.max(limitBytes / 2, limitBytes - 96 * 2 ** 20));

class Quota {
  readonly max = Math.floor(heapBytes / clientLimits.heapBytesPerCall);
  #taken = 0;

  /** @returns A function that gives the place back, or `undefined` if there is none. */
  take(): (() => void) | undefined {
    if (this.#taken >= this.max) return undefined;
    this.#taken++;
    let isHeld = true;
    return () => {
      if (isHeld) this.#taken--;
      isHeld = false;
    };
  }
}

export const quotas = { calls: new Quota(), listeners: new Quota() };
