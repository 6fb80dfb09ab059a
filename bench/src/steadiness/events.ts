/** What happens to etcd, or to the leaders' process, in one trial. */
import type { EtcdMember, NetworkCondition, Worker } from '@herald/testbed';
import type { LeaderWorker } from './leader-worker.ts';

/** Each trial lasts beyond the deadline of the longest lease. */
export const trialMs = 10_500;

export interface Scene {
  readonly raftLeader: EtcdMember;
  readonly followers: readonly EtcdMember[];
  readonly workers: readonly Worker<LeaderWorker>[];
  /** Changes the network between the leaders and all members of etcd. */
  readonly setNetwork: (condition: NetworkCondition) => void;
  readonly wait: (ms: number) => Promise<void>;
}

export interface SteadinessEvent {
  readonly title: string;
  /** It concerns only leaders that share the service's event loop. */
  readonly isInProcess?: boolean;
  readonly play: (scene: Scene) => Promise<void> | void;
}

async function work(workers: Scene['workers'], pieceMs: number): Promise<void> {
  await Promise.all(workers.map((each) => each.call('work', pieceMs, trialMs)));
}

export const events: Readonly<Record<string, SteadinessEvent>> = {
  kill: {
    title: "etcd's Raft leader is killed",
    play: ({ raftLeader }) => raftLeader.stop('SIGKILL'),
  },
  power: { title: 'it falls silent for good', play: ({ raftLeader }) => raftLeader.pause() },
  freeze: {
    title: 'it freezes for 5 s',
    play: async ({ raftLeader, wait }) => {
      raftLeader.pause();
      await wait(5_000);
      raftLeader.resume();
    },
  },
  follower: { title: 'a follower falls silent', play: ({ followers }) => followers[0]?.pause() },
  rolling: {
    title: 'rolling restart, 150 ms away',
    play: async ({ followers, raftLeader, setNetwork, wait }) => {
      setNetwork({ kind: 'delay', delayMs: 75 });
      for (const member of [raftLeader, ...followers]) {
        await member.stop();
        await member.start();
        await wait(3_000);
      }
    },
  },
  slow: {
    title: 'etcd answers after 700 ms',
    play: ({ setNetwork }) => setNetwork({ kind: 'delay', delayMs: 350 }),
  },
  pieces: {
    title: 'work in pieces of 650 ms',
    isInProcess: true,
    play: ({ workers }) => work(workers, 650),
  },
  turns: {
    title: 'turns of 160 ms, connections close once',
    isInProcess: true,
    play: async ({ setNetwork, wait, workers }) => {
      const close = async (): Promise<void> => {
        await wait(1_000);
        setNetwork({ kind: 'cut' });
        setNetwork({ kind: 'clear' });
      };
      await Promise.all([work(workers, 160), close()]);
    },
  },
};
