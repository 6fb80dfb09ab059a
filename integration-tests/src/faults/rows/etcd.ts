/** What befalls etcd. */
import assert from 'node:assert/strict';
import { monotonicNowMs } from '@herald/program/clock';
import type { EtcdMember } from '@herald/testbed';
import type { SeenLeadership } from '../../fixtures/protocol.ts';
import { fillUp, makeRoom, writeAndForget } from '../etcd-admin.ts';
import { ttlMs } from '../../support/cluster.ts';
import type { Cluster } from '../../support/cluster.ts';
import { recoveryFrom } from '../fault-row.ts';
import type { FaultRow } from '../fault-row.ts';

/** Each way, so that a reply comes after 2 s: as long as a lease of these tests lives. */
const slowOneWayMs = 1_000;
const raiseMs = 10_000;
/** Whether a member that wakes up takes leases away is a matter of chance. */
const attemptsMax = 4;

export const etcdRows: readonly FaultRow[] = [
  {
    id: 'etcd-slow',
    fault: 'etcd replies after 2 s',
    isCountedFromEnd: true,
    run: async (cluster) => {
      cluster.network.set((_, dialed) =>
        cluster.isEtcd(dialed) ? { kind: 'delay', delayMs: slowOneWayMs } : { kind: 'clear' },
      );
      await cluster.leaderless();
      cluster.network.clear();
      return cluster.recovered();
    },
  },
  {
    id: 'etcd-quorum-lost',
    fault: 'etcd loses its quorum (two of three killed), and gets it back',
    isCountedFromEnd: true,
    run: async (cluster) => {
      const lost = cluster.etcd.members.slice(1);
      await Promise.all(lost.map((member) => member.stop('SIGKILL')));
      await cluster.leaderless();
      await Promise.all(lost.map((member) => member.start()));
      return cluster.recovered();
    },
  },
  {
    id: 'etcd-leader-lost',
    fault: 'etcd changes its Raft leader (that member is killed)',
    run: async (cluster) => {
      const before = await raftLeader(cluster);
      const sinceMs = monotonicNowMs();
      await before.stop('SIGKILL');
      const recoveryMs = await cluster.recovered({ sinceMs });
      assert.notEqual((await raftLeader(cluster)).name, before.name);
      return recoveryMs;
    },
  },
  {
    id: 'etcd-leader-paused',
    fault: "etcd's Raft leader is paused for longer than a lease",
    isCountedFromEnd: true,
    etcdErrs: true,
    run: async (cluster) => {
      for (let attempt = 1; attempt <= attemptsMax; attempt++) {
        const before = await pauseRaftLeader(cluster);
        const sinceMs = monotonicNowMs();
        await cluster.etcd.resume();
        const next = await cluster.until('another leader, or none for the time of a lease', () => {
          const isLate = monotonicNowMs() > sinceMs + ttlMs;
          return cluster.agreedLeader({ after: before }) ?? (isLate && cluster.agreedLeader());
        });
        if (next.epoch !== before.epoch) return cluster.recovered({ sinceMs, after: before });
      }
      return 0;
    },
  },
  {
    id: 'etcd-leader-paused-cut-off',
    fault: 'the same, and the leader loses etcd in a black hole as that one goes on',
    isCountedFromEnd: true,
    etcdErrs: true,
    run: async (cluster) => {
      let recoveryMs = Infinity;
      // Later than that, the lease can have ended by itself.
      for (let attempt = 1; attempt <= attemptsMax && recoveryMs > ttlMs / 2; attempt++) {
        cluster.network.clear();
        const before = await pauseRaftLeader(cluster);
        cluster.network.set((dialer, dialed) => ({
          kind: dialer === before.electorId && cluster.isEtcd(dialed) ? 'black-hole' : 'clear',
        }));
        const sinceMs = monotonicNowMs();
        await cluster.etcd.resume();
        recoveryMs = await cluster.recovered({ sinceMs, after: before });
      }
      return recoveryMs;
    },
  },
  /** All dial anew while the learner is there, which refuses them. */
  {
    id: 'etcd-member-replaced',
    fault: 'a member of etcd is replaced by way of a learner, and the leader steps down meanwhile',
    run: async (cluster) => {
      const lost = await raftLeader(cluster);
      await cluster.etcd.replaceByLearner(lost);
      try {
        cutFromEtcd(cluster);
        cluster.network.clear();
        const after = await cluster.stepDown();
        return await cluster.recovered({ after });
      } finally {
        await cluster.etcd.promote(lost);
      }
    },
  },
  {
    id: 'etcd-restored',
    fault:
      'etcd is restored from a backup with the same flags; nobody leads until the lineage is raised',
    isCountedFromEnd: true,
    run: async (cluster) => {
      const after = await restoreFromBackup(cluster);
      await raiseLineage(cluster);
      return cluster.recovered({ after });
    },
  },
  /** The watches are cut, and what they missed is forgotten before they can ask for it. */
  {
    id: 'etcd-compacted',
    fault: 'etcd is compacted while all watches are cut, and the leader steps down next',
    isCountedFromEnd: true,
    run: async (cluster) => {
      cutFromEtcd(cluster);
      await writeAndForget(cluster.etcd);
      cluster.network.clear();
      const after = await cluster.stepDown();
      return cluster.recovered({ after });
    },
  },
  /** Everybody's token is void at once, at a moment when all hold one; and again when the next has to take over. */
  {
    id: 'etcd-tokens-void',
    fault:
      'etcd has forgotten all auth tokens, twice, and the leader is killed after the second time',
    on: 'etcd-users',
    run: async (cluster) => {
      const forgottenAtMs = monotonicNowMs();
      await cluster.forgetTokens();
      await cluster.until('a leader, later than leases of before live', () => {
        const isLater = monotonicNowMs() > forgottenAtMs + 2 * ttlMs;
        return isLater && cluster.agreedLeader();
      });
      await cluster.forgetTokens();
      return recoveryFrom(cluster, (leader) => leader.kill());
    },
  },
  /**
   * Nothing can be written and no lease granted, but leases of before live on: the leader's death is got over
   * all the same. Unless the others have lost theirs as well, as they do on a machine that stands still while
   * etcd is filled: then nobody can lead until there is room again.
   */
  {
    id: 'etcd-full',
    fault: 'etcd has no space left (NOSPACE alarm), and the leader is killed meanwhile',
    isCountedFromEnd: true,
    on: 'small-etcd',
    run: async (cluster) => {
      try {
        await fillUp(cluster.etcd);
        const after = await leaderIfAny(cluster);
        if (after !== undefined) {
          await cluster.elector(after.electorId).kill();
          await leaderIfAny(cluster, after);
        }
      } finally {
        await makeRoom(cluster.etcd);
      }
      return cluster.recovered();
    },
  },
];

/** A leader whom all nodes name, later than that one if it is given; undefined once no candidate is left. */
async function leaderIfAny(
  cluster: Cluster,
  after?: SeenLeadership,
): Promise<SeenLeadership | undefined> {
  const leader = await cluster.until('a leader, or no candidate left', async () => {
    return cluster.agreedLeader({ after }) ?? ((await cluster.countCandidates()) === 0 && 'none');
  });
  return leader === 'none' ? undefined : leader;
}

/** Until leases that it knows have run out by its clock, though they were renewed. @returns who leads then */
async function pauseRaftLeader(cluster: Cluster): Promise<SeenLeadership> {
  (await raftLeader(cluster)).pause();
  const sinceMs = monotonicNowMs();
  return cluster.until('a leader, later than leases of before live', () => {
    return monotonicNowMs() > sinceMs + 2 * ttlMs && cluster.agreedLeader();
  });
}

/** Ends all connections to it, and refuses new ones until the network is cleared. */
function cutFromEtcd(cluster: Cluster): void {
  cluster.network.set((_, dialed) => ({ kind: cluster.isEtcd(dialed) ? 'cut' : 'clear' }));
}

/** Resolves when all electors refuse etcd. @returns the leadership that the backup knows */
export async function restoreFromBackup(cluster: Cluster): Promise<SeenLeadership> {
  const backup = await cluster.etcd.snapshot();
  // The next epoch is one that the backup does not know.
  const after = await cluster.stepDown();
  await cluster.recovered({ after });
  await cluster.etcd.restore(backup, 'first');
  await cluster.until('all electors to refuse', async () => {
    const all = await Promise.all(cluster.electorIds.map((id) => cluster.status(id)));
    return all.every((status) => status?.state === 'refusing');
  });
  cluster.witness.ledgerWasReplaced();
  return after;
}

export async function raiseLineage(cluster: Cluster): Promise<void> {
  const [id = ''] = cluster.electorIds;
  await using operator = cluster.operatorAt(id);
  await cluster.until('the lineage to be raised', async () => {
    // Refused until the last leader cannot live any more.
    const { outcome } = await operator.raiseLineage({ timeoutMs: raiseMs });
    return outcome === 'raised';
  });
}

function raftLeader(cluster: Cluster): Promise<EtcdMember> {
  return cluster.until("etcd's own leader", () => cluster.etcd.raftLeader());
}
