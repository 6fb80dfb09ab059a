/** The faults of the matrix that last, without the step that undoes them. */
import type { Cluster } from '../../test-support/cluster.ts';
import { fillUp, makeRoom } from '../etcd-admin.ts';
import { raiseLineage, restoreFromBackup } from '../rows/etcd.ts';
import { through } from './lasting-fault.ts';
import type { LastingFault } from './lasting-fault.ts';

/** Rows of the matrix that have none here, and why. */
export const passingFaults: Readonly<Record<string, readonly string[]>> = {
  'it leaves what "leader-killed", "leader-frozen" or "leader-cut-off" leaves': [
    ...['will-killed', 'will-out-of-memory', 'will-guardian-killed', 'will-both-killed'],
    ...['will-frozen', 'leader-late', 'etcd-leader-paused-cut-off', 'bad-lines', 'ipv6-alone'],
  ],
  'etcd keeps its majority, so Herald is not affected': [
    'etcd-leader-lost',
    'etcd-leader-paused',
    'etcd-member-replaced',
  ],
  'it is over within seconds, without an operator': [
    ...['handed-over', 'etcd-compacted', 'etcd-tokens-void', 'node-stalled', 'rolling-restart'],
    ...['deployment', 'one-name', 'flows-forgotten', 'wall-clock-set'],
  ],
  'the node keeps its links and callers, and its own log reports it': ['descriptors-used-up'],
  'members go on with the addresses and keys that they have, and their own logs report it': [
    'slow-name-server',
    'keys-stalled',
  ],
};

export const matrixFaults: readonly LastingFault[] = [
  {
    id: 'leader-killed',
    fault: 'the leader is killed',
    cause: /^elector-\d at \S+ could not be reached: .*refused/,
    make: async ({ cluster }) => {
      await cluster.elector((await cluster.settled()).electorId).kill();
    },
  },
  {
    id: 'leader-frozen',
    fault: 'the leader stands still',
    cause: /^elector-\d at \S+ .*(did not answer|timed out)/,
    make: async ({ cluster }) => {
      cluster.elector((await cluster.settled()).electorId).pause();
    },
  },
  {
    id: 'service-gone',
    fault: 'the service beside the leader is gone',
    cause: /^elector-\d cannot lead payments: the health check failed/,
    make: async ({ cluster }) => {
      await cluster.handOver({ check: 'tcp' });
      await cluster.elector((await cluster.settled()).electorId).call('endService');
    },
  },
  {
    id: 'leader-cut-off',
    fault: 'the leader loses etcd in a black hole',
    cause: /^elector-\d: etcd at .* -> check etcd/,
    make: async ({ cluster }) => {
      const { electorId } = await cluster.settled();
      cluster.network.set((dialer, dialed) => ({
        kind: dialer === electorId && cluster.isEtcd(dialed) ? 'black-hole' : 'clear',
      }));
    },
  },
  {
    id: 'etcd-slow',
    fault: 'etcd replies after 2 s',
    cause: /: etcd at .* -> check etcd/,
    make: async ({ cluster }) => {
      cluster.network.set((_, dialed) =>
        cluster.isEtcd(dialed) ? { kind: 'delay', delayMs: 1_000 } : { kind: 'clear' },
      );
      await untilCallersFail(cluster);
    },
  },
  {
    id: 'etcd-quorum-lost',
    fault: 'etcd loses its quorum',
    cause: /: etcd at .* -> check etcd/,
    make: async ({ cluster, undo }) => {
      const lost = cluster.etcd.members.slice(1);
      await Promise.all(lost.map((member) => member.stop('SIGKILL')));
      undo(() => Promise.all(lost.map((member) => member.start())));
      await untilCallersFail(cluster);
    },
  },
  {
    id: 'etcd-restored',
    fault: 'etcd is restored from a backup',
    cause: /history was lost.* -> .*herald lineage raise/,
    make: async ({ cluster, undo }) => {
      await restoreFromBackup(cluster);
      undo(() => raiseLineage(cluster));
      await untilCallersFail(cluster);
    },
  },
  {
    id: 'electors-killed',
    fault: 'all electors are killed',
    cause: /^no elector answers/,
    make: async ({ cluster }) => {
      await Promise.all(cluster.electorIds.map((id) => cluster.elector(id).kill()));
      await untilCallersFail(cluster);
    },
  },
  {
    id: 'nodes-killed',
    fault: 'a third of the nodes are killed',
    cause: /^1 member cannot be reached: node-1 /,
    make: async ({ cluster }) => {
      await cluster.node('node-1').kill();
    },
  },
  {
    id: 'partition',
    fault: 'a node is cut off from everything else, and is the one that is asked',
    cause: /members? cannot be reached: .* -> .*network/,
    make: async ({ cluster }) => {
      const far = 'node-3';
      cluster.network.separate((name) => name === far);
      await cluster.until(`the callers of ${far} to fail`, () => {
        return cluster.node(far).lastAnswer?.status === 'expired';
      });
      return through(cluster, far);
    },
  },
  {
    id: 'etcd-full',
    fault: 'etcd has no space left, and the electors have lost their leases',
    cause: /etcd.*space/i,
    make: async ({ cluster, undo }) => {
      undo(() => makeRoom(cluster.etcd));
      await fillUp(cluster.etcd);
      const electors = cluster.electorIds.map((id) => cluster.elector(id));
      for (const elector of electors) elector.pause();
      await cluster.until('the leases to end', async () => (await cluster.countCandidates()) === 0);
      for (const elector of electors) elector.resume();
      await untilCallersFail(cluster);
    },
  },
];

async function untilCallersFail(cluster: Cluster): Promise<void> {
  await cluster.leaderless();
  const before = cluster.witness.failures.length;
  await cluster.until('a call to fail', () => cluster.witness.failures.length > before);
}
