/**
 * The parts of this package that libraries use. They load neither the command-line code nor its
 * dependencies.
 */
export { takeEndpoint } from './endpoint.ts';
export { processLimits } from './limits.ts';
export { electorPorts, isHostAlone, parseListenAddress } from './listen-address.ts';
export type { ListenAddress } from './listen-address.ts';
export { silentLogger } from './log/log-levels.ts';
export { isLoopbackOnlyHere, warnOfLoopbackNames } from './loopback-names.ts';
export { followOwnAddress } from './own-address.ts';
export type { MovableMember } from './own-address.ts';
export { whyNotWritable } from './paths.ts';
export {
  takeAdvertised,
  takeServiceAddress,
  type Advertised,
  warnOfUnsetHost,
} from './reachable.ts';
export { heraldVersion } from './version.ts';
