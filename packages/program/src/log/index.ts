/** The logs of Herald's processes. */
export { createLogger } from './logger.ts';
export { silentLogger } from './log-levels.ts';
export type { Logger, LogLevel } from './logger.ts';
