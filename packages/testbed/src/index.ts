/**
 * Real programs, a real etcd and a real network, for tests and for `herald dev`. Nothing of Herald is imported here.
 */
export { eventually, patienceMs } from './eventually.ts';
export type { WaitLimits } from './eventually.ts';
export { needsLinux, onPlatform } from './platform.ts';
export { TestbedError } from './testbed-error.ts';
export type { TestbedErrorCode } from './testbed-error.ts';

export { bundled } from './program/bundled.ts';
export { limitCpu } from './program/cpu-limit.ts';
export type { CpuLimit } from './program/cpu-limit.ts';
export { heraldProgram, runHerald, startHerald } from './program/herald.ts';
export {
  bytesWritten,
  childrenOf,
  countConnections,
  processRuns,
  totalUsage,
} from './program/processes.ts';
export type { ProcessUsage } from './program/processes.ts';
export { lockFile } from './program/lock-file.ts';
export { npmLaunchers, whenAnyEnds } from './program/launchers.ts';
export { runProgram, startProgram } from './program/program.ts';
export { readFlags } from './program/read-flags.ts';
export { runUntil } from './program/run-until.ts';
export { signalGroup } from './program/signal-group.ts';
export { Output } from './program/output.ts';
export type { LogLine, ProgramExit } from './program/output.ts';
export type { EndedProgram, Program, ProgramOptions } from './program/program.ts';
export { serveWorker, Worker } from './program/worker.ts';
export { temporaryFolder } from './program/temporary-folder.ts';
export type { TemporaryFolder } from './program/temporary-folder.ts';

export type { EtcdKey, EtcdUser, TlsFiles } from './etcd/ask-etcd.ts';
export type { EtcdCluster } from './etcd/etcd-cluster.ts';
export { EtcdMember } from './etcd/etcd-member.ts';
export { startEtcdProxy } from './etcd/etcd-proxy.ts';
export type { EtcdProxy } from './etcd/etcd-proxy.ts';
export { startEtcd } from './etcd/etcd-server.ts';
export type { EtcdServer } from './etcd/etcd-server.ts';
export { etcdctl } from './etcd/etcdctl.ts';
export { findEtcd, findImage, putEtcdOnPath } from './etcd/find-etcd.ts';
export { openEtcd } from './etcd/open-etcd.ts';
export { foundCluster } from './etcd/found-cluster.ts';
export { startTestEtcd } from './etcd/test-etcd.ts';
export type { TestEtcd } from './etcd/test-etcd.ts';

export { countHandshakes } from './network/count-handshakes.ts';
export { setCutOff, watchConnections } from './network/cut-off.ts';
export { dialThrough } from './network/dial-through.ts';
export { takeFreePorts } from './network/free-ports.ts';
export { listenOnLoopback, portOf } from './network/listen.ts';
export type { CutOffOrder } from './network/obey-cut-off.ts';
export type { Machine } from './network/machine.ts';
export { ownNetwork } from './network/own-network.ts';
export type { OwnNetwork } from './network/own-network.ts';
export type { NetworkCondition } from './network/proxied-connection.ts';
export { accepts, startShippedProxy } from './network/shipped-proxy.ts';
export type { ProxyName, ShippedProxy } from './network/shipped-proxy.ts';
export { Switchboard } from './network/switchboard.ts';
export { TcpBalancer } from './network/tcp-balancer.ts';
export { TcpProxy } from './network/tcp-proxy.ts';
