/** Runs thousands of real engines under virtual time. */
export { BrokenPromise } from './checks/broken-promise.ts';
export type { PromiseCode } from './checks/broken-promise.ts';
export { clientsScenario } from './clients/clients-scenario.ts';
export type { GuestScenario } from './guest-scenario.ts';
export { lan } from './latency.ts';
export type { Latency } from './latency.ts';
export { WireMeter } from './measures/wire-meter.ts';
export { runSimulator } from './program.ts';
export { SimulatedEtcd } from './simulated-etcd.ts';
export { Simulation } from './simulation.ts';
export { simulatedRecord } from './records.ts';
export { Stage, takeoverMs } from './stage.ts';
export { VirtualTime } from './virtual-time.ts';
