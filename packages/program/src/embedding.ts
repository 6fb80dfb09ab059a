/**
 * The parts of this package for libraries. They load neither the options of commands nor the packages that these need.
 */
export { takeEndpoint } from './endpoint.ts';
export { processLimits } from './limits.ts';
export { electorPorts, isHostAlone, parseListenAddress } from './listen-address.ts';
export type { ListenAddress } from './listen-address.ts';
export { silentLogger } from './log/log-levels.ts';
export { followOwnAddress } from './own-address.ts';
export type { MovableMember } from './own-address.ts';
export { whyNotWritable } from './paths.ts';
export { takeAdvertised, takeServiceAddress } from './reachable.ts';
export { heraldVersion } from './version.ts';
