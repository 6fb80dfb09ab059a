/**
 * Timers for waits on sockets and the thread pool, which a program's tests cannot advance. Jest fakes
 * only the global timers. Other runners also patch `node:timers`, either later on, or while they load
 * this file. So each wait uses both the functions of that time and the present ones.
 */
import timers from 'node:timers';

const atLoad = { clearTimeout: timers.clearTimeout, setTimeout: timers.setTimeout };

/** @returns a function that cancels the call */
export function afterRealMs(delayMs: number, then: () => void, { ref = true } = {}): () => void {
  const sources = atLoad.setTimeout === timers.setTimeout ? [atLoad] : [atLoad, { ...timers }];
  const cancels = sources.map(({ clearTimeout, setTimeout }) => {
    const timer = setTimeout(() => {
      cancel();
      then();
    }, delayMs);
    if (!ref) timer.unref();
    return () => clearTimeout(timer);
  });
  const cancel = (): void => {
    for (const each of cancels) each();
  };
  return cancel;
}
