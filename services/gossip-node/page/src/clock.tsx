import type { ComponentChildren } from 'preact';
import { useEffect, useState } from 'preact/hooks';

interface ClockProps {
  readonly everyMs: number;
  /** @param nowMs The time on this machine's monotonic clock. */
  readonly children: (nowMs: number) => ComponentChildren;
}

/** Renders its children again every `everyMs`, without the rest of the page. */
export function Clock({ everyMs, children }: ClockProps): ComponentChildren {
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick((tick) => tick + 1), everyMs);
    return () => clearInterval(timer);
  }, [everyMs]);
  return children(performance.now());
}
