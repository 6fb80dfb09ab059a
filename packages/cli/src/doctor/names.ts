/** Checks how long this machine takes to look up the host names of members and of etcd. */
import { once } from 'node:events';
import { isIP } from 'node:net';
import { bareHost } from '@herald/core';
import { monotonicNowMs, timeLimit } from '@herald/program/clock';
import { lookUpPatiently, slowLookUpAdvice, slowLookUpMs } from '@herald/wire/look-up-host';
import { finding } from './finding.ts';
import type { Finding } from './finding.ts';

/** The system waits 5 s for each name server that is down, which is more than the default `--timeout`. */
const timeoutsPerLookUp = 4;

/** Reports only slow look-ups. A name that is unknown is reported by the check that dials it. */
export async function checkNames(
  hosts: readonly string[],
  timeoutMs: number,
  signal: AbortSignal,
): Promise<Finding[]> {
  using limit = timeLimit(timeoutsPerLookUp * timeoutMs, signal);
  const expired = once(limit.signal, 'abort').then(() => 'has no answer after');
  const startedAtMs = monotonicNowMs();
  const check = async (host: string): Promise<Finding[]> => {
    const ended = Promise.allSettled([lookUpPatiently(host)]).then(() => 'takes');
    const outcome = await Promise.race([ended, expired]);
    const tookMs = monotonicNowMs() - startedAtMs;
    if (tookMs < slowLookUpMs) return [];
    const found = `the name server is slow: a look-up ${outcome} ${(tookMs / 1_000).toFixed(1)} s`;
    // Members work with a slow name server, so it is a problem only if it outlasts a check.
    if (tookMs < timeoutMs) return [finding('name', host, `note: ${found}; ${slowLookUpAdvice}`)];
    return [finding('name', host, found, slowLookUpAdvice)];
  };
  const names = new Set(hosts.filter((host) => isIP(bareHost(host)) === 0));
  return (await Promise.all([...names].map(check))).flat();
}
