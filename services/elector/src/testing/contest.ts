/** Electors without members, around one etcd and one tier in memory, for tests of the campaign. */
import { parseAddress, parseClusterName, parseElectionName } from '@herald/core';
import { patienceMs } from '@herald/testbed';
import type { Candidacy } from '../campaign/candidacy.ts';
import { startCampaigns } from '../campaigns.ts';
import type { Campaigns } from '../campaigns.ts';
import { takeSettings } from '../settings.ts';
import type { ElectorExtras, ElectorSettings } from '../settings.ts';
import type { MemoryTier } from './memory-tier.ts';

export const election = parseElectionName('payments');

export const cluster = parseClusterName('test');

export interface ContestantOptions
  extends Partial<Omit<ElectorSettings, 'elections' | 'etcd' | 'id'>>, ElectorExtras {
  readonly name: string;
  readonly endpoint: string;
  readonly moreEndpoints?: readonly string[];
  readonly tier: MemoryTier;
  readonly callTimeoutMs?: number;
  readonly waitMs?: number;
  readonly access?: ElectorSettings['etcd']['access'];
}

/** One elector of a test, in its one election. */
export interface Contestant extends AsyncDisposable {
  readonly name: string;
  readonly campaigns: Campaigns;
  readonly candidacy: Candidacy;
}

/**
 * Longer than any test waits: what happens at once does not happen because a lease has ended, and no machine is
 * so busy that it costs a leader its lease. Tests that wait for an end say a shorter one.
 */
const ttlSecondsDefault = 60;

let portCount = 10_000;

export async function newContestant(options: ContestantOptions): Promise<Contestant> {
  const {
    name,
    endpoint,
    moreEndpoints = [],
    tier,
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
    elections: [election],
    ttlSeconds: ttlSecondsDefault,
    etcd: { endpoints, ...(callTimeoutMs && { callTimeoutMs }), waitMs: waitMs ?? patienceMs },
  });
  const etcd = { ...settings.etcd, ...(access && { access }) };
  const address = parseAddress(`127.0.0.1:${++portCount}`);
  const campaigns = await startCampaigns({ ...settings, ...others, etcd }, tier, address, others);
  const candidacy = campaigns.candidacies.get(election);
  if (candidacy === undefined) throw new Error('the candidacy was not made');
  return { name, campaigns, candidacy, [Symbol.asyncDispose]: () => campaigns.close() };
}
