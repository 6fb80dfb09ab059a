/** Computes the time that a gRPC call has left. */
import { propagate, type InterceptorOptions } from '@grpc/grpc-js';

/** Milliseconds until the deadline of the call or the one that it inherits, or `Infinity` if there is neither. */
export function timeLeftMs(options: InterceptorOptions): number {
  const { deadline = Infinity, parent, propagate_flags: flags = propagate.DEFAULTS } = options;
  const inherited = (flags & propagate.DEADLINE) === 0 ? undefined : parent?.getDeadline();
  const untilMs = Math.min(Number(deadline), Number(inherited ?? Infinity));
  if (untilMs === Infinity) return Infinity;
  // eslint-disable-next-line no-restricted-properties -- gRPC states deadlines so; read once, here
  return Math.max(0, untilMs - Date.now());
}
