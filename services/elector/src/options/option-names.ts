/** The known options of `createElector`, so that it can warn about unknown ones. */
import type { Warn } from '@herald/core';
import { optionCheck } from '@herald/wire';
import type { EtcdTls } from '../etcd/channel.ts';
import type { ElectionOptions, ElectorOptions, EtcdOptions } from './options.ts';
import { isPlainObject } from '../etcd/stored-json.ts';

const checkElector = optionCheck<ElectorOptions>('createElector', {
  elections: true,
  id: true,
  cluster: true,
  etcd: true,
  listen: true,
  advertise: true,
  join: true,
  prefix: true,
  ttlSeconds: true,
  priority: true,
  preemptDelayMs: true,
  health: true,
  allowForeign: true,
  stopTimeoutMs: true,
  handleSignals: true,
  lastWill: true,
  state: true,
  signal: true,
  logger: true,
  metrics: true,
  observer: true,
  keys: true,
  tls: true,
  trustedKeys: true,
  signingKey: true,
  insecure: true,
});
const checkElection = optionCheck<ElectionOptions>('elections', {
  name: true,
  address: true,
  metadata: true,
});
const checkEtcd = optionCheck<EtcdOptions>('etcd', {
  endpoints: true,
  tls: true,
  user: true,
  callTimeoutMs: true,
  waitMs: true,
});
const checkEtcdTls = optionCheck<EtcdTls>('etcd.tls', { ca: true, cert: true, key: true });

export function checkOptionNames(
  options: { readonly elections?: unknown; readonly etcd?: unknown },
  warn: Warn,
): void {
  const { elections, etcd } = options;
  checkElector(options, warn);
  if (Array.isArray(elections)) for (const each of elections) checkElection(each, warn);
  if (!isPlainObject(etcd) || etcd instanceof URL) return;
  checkEtcd(etcd, warn);
  checkEtcdTls(etcd['tls'], warn);
}
