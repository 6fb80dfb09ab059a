/**
 * The commands of this package, their limits, and the health check of the service that runs beside
 * them.
 */
export { electorLimits } from '../config.ts';
export { electorCommand } from './elector-command.ts';
export { etcdAccess, etcdPathsOf } from './etcd-files.ts';
export { etcdOptions, etcdProblems } from './etcd-options.ts';
export { onceCommand } from './once-command.ts';
export { runCommand } from './run-command.ts';
export { createHealthCheck } from './service-check.ts';
export { misdatingOf } from '../jobs/index.ts';
