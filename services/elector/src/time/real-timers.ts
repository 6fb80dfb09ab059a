/**
 * Timers for waits on sockets and the thread pool, which a program's tests cannot advance. Jest fakes
 * only the global timers. Other runners also patch `node:timers`, so its functions are taken at once.
 */
import timers from 'node:timers';

const { clearTimeout, setTimeout } = timers;

export const realTimers = { clearTimeout, setTimeout };
