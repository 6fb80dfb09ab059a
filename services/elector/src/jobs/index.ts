/**
 * Jobs: work that is due at certain times, and runs on one machine. A candidacy holds the job of
 * its election, and uses nothing else in this folder.
 */
export { CommandFailed, RunRemark } from './command-outcome.ts';
export { ElectionJob } from './election-job.ts';
export type { ScheduleOptions } from './election-job.ts';
export type { DueRun, JobProgress } from './job.ts';
export { readHeldJob } from './etcd-job-store.ts';
export { forgetRuns, giveOrder, refuseHeld, refuseOlder } from './give-order.ts';
export { listJobs, readJobInfo } from './job-info.ts';
export type { AskedJob } from './asked-job.ts';
export type { HeldJob } from './etcd-job-store.ts';
export { OrderWatch } from './order-watch.ts';
export { describeHold, ordersKey, orderToRun, readOrders } from './orders.ts';
export type { Order, Orders } from './orders.ts';
export { JobCalls } from './job-calls.ts';
export { formatTime, jobKey, readJob } from './record.ts';
export type { Run } from './record.ts';
export { isBegun } from './run-once.ts';
export type { OnceOptions } from './run-once.ts';
export { Schedule } from './schedule.ts';
