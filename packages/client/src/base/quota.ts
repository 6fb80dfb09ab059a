/** Counts the pending calls or the listeners of all clients of this process, because they share its heap. */
import { getHeapStatistics } from 'node:v8';
import { clientLimits } from './tuning.ts';

/** The heap's limit includes the young generation, which holds nothing for long, and has up to 96 MiB. */
const { heap_size_limit: limitBytes } = getHeapStatistics();
const heapBytes = Math.max(limitBytes / 2, limitBytes - 96 * 2 ** 20);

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
