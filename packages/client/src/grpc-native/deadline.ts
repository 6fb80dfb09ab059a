/** Computes the time that a gRPC call has left. */
import type { InterceptorOptions } from '@grpc/grpc-js';

/** Milliseconds until the deadline of the call or of its parent call, or `Infinity` if neither has one. */
export function timeLeftMs({ deadline = Infinity, parent }: InterceptorOptions): number {
  const untilMs = Math.min(Number(deadline), Number(parent?.getDeadline() ?? Infinity));
  if (untilMs === Infinity) return Infinity;
  // eslint-disable-next-line no-restricted-properties -- gRPC states deadlines so; read once, here
  return Math.max(0, untilMs - Date.now());
}
