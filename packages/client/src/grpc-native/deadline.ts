/** Computes the time that a gRPC call has left, and what it inherits from its parent call. */
import { propagate, type InterceptorOptions } from '@grpc/grpc-js';

/** The call's parent, if the call inherits this from it. */
export function parentFor(
  { parent, propagate_flags: flags }: InterceptorOptions,
  flag: propagate,
): InterceptorOptions['parent'] {
  return ((flags ?? propagate.DEFAULTS) & flag) === 0 ? undefined : parent;
}

/** Milliseconds until the deadline of the call or the one that it inherits, or `Infinity` if there is neither. */
export function timeLeftMs(options: InterceptorOptions): number {
  const { deadline = Infinity } = options;
  const inherited = parentFor(options, propagate.DEADLINE)?.getDeadline();
  const untilMs = Math.min(Number(deadline), Number(inherited ?? Infinity));
  if (untilMs === Infinity) return Infinity;
  // eslint-disable-next-line no-restricted-properties -- gRPC states deadlines so; read once, here
  return Math.max(0, untilMs - Date.now());
}
