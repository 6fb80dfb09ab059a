/**
 * Electors step down on SIGTERM and SIGINT before their process ends. Then the program ends it, if it listens for the signal
 * itself; otherwise the signal does, as it would have done without an elector.
 */
import { constants } from 'node:os';

interface Closable {
  stop(): Promise<void>;
}

const signals = ['SIGTERM', 'SIGINT'] as const;

/** All electors of the process share one listener, so that any other one is the program's. */
const open = new Set<Closable>();

/** @returns stops that; call it when the elector has closed. */
export function closeOnSignal(elector: Closable): () => void {
  if (open.size === 0) for (const signal of signals) process.prependListener(signal, closeAll);
  open.add(elector);
  return () => {
    open.delete(elector);
    if (open.size === 0) for (const signal of signals) process.off(signal, closeAll);
  };
}

function closeAll(signal: NodeJS.Signals): void {
  // Counted before the others are called: those added with `once` are gone afterwards.
  const isProgramListening = process.listenerCount(signal) > 1;
  void Promise.all([...open].map((elector) => elector.stop())).then(() => {
    if (!isProgramListening) endBy(signal);
  });
}

/** Without a listener the signal ends the process; but not process 1 of a container, which it does not reach. */
function endBy(signal: NodeJS.Signals): void {
  if (process.pid === 1) process.exit(128 + constants.signals[signal]);
  process.kill(process.pid, signal);
}
