/**
 * Tells operators whose long lease keeps an election without a leader, and for how long. Every standby does that, also
 * one without the option, but it asks etcd only while such a lease is first in an election that nobody leads.
 */
import type { LoopContext } from '../campaign/context.ts';
import type { ControlLoop } from '../campaign/control-loop.ts';
import type { LeaseTimeToLive } from '../etcd/etcd.ts';

const lookEveryMs = 1_000;
/** etcd rounds down to whole seconds, and a backer needs a moment to revoke. */
const slackSeconds = 2;

export async function watchLeasesInTheWay(
  loop: Pick<ControlLoop, 'campaigns' | 'hasSeenLongLease'>,
  { clock, conditions, etcd, gossip }: LoopContext,
  closing: AbortSignal,
): Promise<void> {
  while (!closing.aborted) {
    const leases = new Map<bigint, LeaseTimeToLive | undefined>();
    for (const campaign of loop.hasSeenLongLease ? loop.campaigns : []) {
      const { candidates, election } = campaign;
      const [first] = candidates;
      const isLong = first?.proposal.longLeaseSeconds !== undefined && campaign.state === 'waiting';
      const isSuspect = isLong && gossip.answer(election).status !== 'current';
      // The control loop reports it if etcd does not answer.
      if (isSuspect && !leases.has(first.leaseId))
        leases.set(first.leaseId, await etcd.timeToLive(first.leaseId).catch(() => undefined));
      const { remainingMs = 0, ttlMs = 0 } = (isSuspect ? leases.get(first.leaseId) : {}) ?? {};
      const { leader, ttlSeconds = 0 } = first?.proposal ?? {};
      if (ttlMs - remainingMs >= (ttlSeconds + slackSeconds) * 1_000) {
        const keys = candidates.filter(({ proposal }) => proposal.leader.id === leader?.id);
        const whose = `${keys.length > 1 ? 'an earlier process of ' : ''}${leader?.id}`;
        const text =
          `the long lease of ${whose} is in the way for about ${remainingMs / 1_000} s more, ` +
          'because no backer has revoked it';
        conditions.set('LEASE_IN_THE_WAY', { election, text, topic: whose });
      } else conditions.clear('LEASE_IN_THE_WAY', election);
    }
    await clock.sleep(lookEveryMs, closing);
  }
}
