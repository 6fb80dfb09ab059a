import { useEffect, useState } from 'preact/hooks';

/**
 * Returns the time on this machine's monotonic clock, and renders the component again every
 * `everyMs`.
 */
export function useNow(everyMs: number): number {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return performance.now();
}
