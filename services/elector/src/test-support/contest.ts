/**
 * Electors for tests of the campaign. They share one etcd and one in-memory tier, and have no real
 * gossip members.
 */
import { parseAddress, parseClusterName, parseElectionName } from '@herald/core';
import { patienceMs } from '@herald/testbed';
import type { Candidacy } from '../candidacy.ts';
import { startRuntime, type ElectorRuntime } from '../runtime.ts';
import { takeSettings, type ElectorExtras, type ElectorSettings } from '../options/settings.ts';
import type { MemoryGossip } from './memory-gossip.ts';

export const election = parseElectionName('payments');

export const cluster = parseClusterName('test');

export interface ContestantOptions
  extends Partial<Omit<ElectorSettings, 'elections' | 'etcd' | 'id'>>, ElectorExtras {
  readonly name: string;
  readonly endpoint: string;
  readonly moreEndpoints?: readonly string[];
  readonly moreElections?: readonly string[];
  readonly gossip: MemoryGossip;
  readonly callTimeoutMs?: number;
  readonly waitMs?: number;
  readonly access?: ElectorSettings['etcd']['access'];
}

/** One elector of a test, in its one election. */
export interface Contestant extends AsyncDisposable {
  readonly name: string;
  readonly runtime: ElectorRuntime;
  readonly candidacy: Candidacy;
}

/**
 * The lease lasts longer than any test waits. So nothing happens merely because a lease expired,
 * and a busy machine cannot cost a leader its lease. Tests that wait for an expiry set a shorter
 * TTL.
 */
const ttlSecondsDefault = 60;

let portCount = 10_000;

export async function newContestant(options: ContestantOptions): Promise<Contestant> {
  const {
    name,
    endpoint,
    moreEndpoints = [],
    moreElections = [],
    gossip,
    callTimeoutMs,
    waitMs,
    access,
    ...others
  } = options;
  const endpoints = [endpoint, ...moreEndpoints];
  const settings = takeSettings({
    insecure: true,
    id: name,
    cluster,
    elections: [election, ...moreElections],
    ttlSeconds: ttlSecondsDefault,
    etcd: { endpoints, ...(callTimeoutMs && { callTimeoutMs }), waitMs: waitMs ?? patienceMs },
  });
  const etcd = { ...settings.etcd, ...(access && { access }) };
  const address = parseAddress(`127.0.0.1:${++portCount}`);
  const runtime = await startRuntime({ ...settings, ...others, etcd }, gossip, address, others);
  const candidacy = runtime.candidacies.get(election);
  if (candidacy === undefined) throw new Error('the candidacy was not made');
  return { name, runtime, candidacy, [Symbol.asyncDispose]: () => runtime.close() };
}
