/** The faults that hit the leader and the observing machine. */
import { setTimeout as delay } from 'node:timers/promises';
import { labDefaults, type Lab } from '@herald/lab';
import type { EtcdMember } from '@herald/testbed';

/** What an event may touch. All of it is restored afterwards. */
export interface StalenessScene {
  readonly lab: Lab;
  /** The servers that the observer listens to: a member of etcd, and a node or two. */
  readonly watched: readonly {
    readonly address: string;
    readonly process: Pick<EtcdMember, 'pause' | 'resume'>;
  }[];
  /** Silently blocks the traffic between the observer and these addresses. */
  readonly silence: (addresses: readonly string[] | 'all') => void;
}

export interface StalenessEvent {
  /** The event's name in the table. */
  readonly title: string;
  /** How long Herald may keep naming the former leader. */
  readonly limitMs: number;
  readonly act: (scene: StalenessScene) => Promise<unknown>;
}

/** The time that an answer may spend in transit. */
const promptMs = 100;
const leaseMs = labDefaults.ttlSeconds * 1_000;
/** P4.4: the time that a client needs to notice that its node is silent and to ask another one. */
const steppedDownMs = leaseMs / 3 + 500;

export const events = {
  stepDown: {
    title: 'the leader steps down',
    limitMs: steppedDownMs,
    act: ({ lab }) => lab.stepDown(),
  },
  leaderKilled: {
    title: 'the leader is killed',
    limitMs: leaseMs + promptMs,
    act: async ({ lab }) => lab.electors.leading?.kill(),
  },
  observerCutOff: {
    title: 'the leader steps down while the observer is cut off for 8 s',
    limitMs: leaseMs + promptMs,
    act: async ({ lab, silence }) => {
      silence('all');
      await Promise.all([lab.stepDown(), delay(8_000)]);
      silence([]);
    },
  },
  watchedServerStopped: {
    title: 'the leader steps down while the watched server stands still for 10 s',
    limitMs: steppedDownMs,
    act: async ({ lab, watched }) => {
      for (const { process } of watched) process.pause();
      await Promise.all([lab.stepDown(), delay(10_000)]);
      for (const { process } of watched) process.resume();
    },
  },
  watchedServerVanished: {
    title: 'the leader steps down after the watched server has vanished',
    limitMs: steppedDownMs,
    act: async ({ lab, watched, silence }) => {
      silence(watched.map(({ address }) => address));
      for (const { process } of watched) process.pause();
      await lab.stepDown();
    },
  },
  etcdDown: {
    title: 'the leader is killed while all of etcd is down for 15 s',
    limitMs: leaseMs + promptMs,
    act: async ({ lab }) => {
      const { members } = lab.etcd;
      const killed = members.map((member) => member.stop('SIGKILL'));
      await Promise.all([...killed, lab.electors.leading?.kill()]);
      await delay(15_000);
      await Promise.all(members.map((member) => member.start()));
    },
  },
} as const satisfies Readonly<Record<string, StalenessEvent>>;
