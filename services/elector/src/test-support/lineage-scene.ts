/** Electors around an etcd that loses its history. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { compareVersions, parseNodeId, type Version } from '@herald/core';
import { eventually, patienceMs, startEtcd, type EtcdServer } from '@herald/testbed';
import { realDisk } from '../lineage/state-disk.ts';
import type { RaiseAnswer } from '../lineage/index.ts';
import { election, newContestant, type Contestant, type ContestantOptions } from './contest.ts';
import { MemoryGossip } from './memory-gossip.ts';

/** A request to raise the lineage if that is needed. */
export const order = { dryRun: false, knownLineage: 0, atLeast: 0 };

/** Each test gets its own in-memory tier, and its own etcd, because the test damages etcd. */
export class Scene implements AsyncDisposable {
  readonly etcd: EtcdServer;
  gossip = new MemoryGossip(parseNodeId('tier'));
  readonly all: Contestant[] = [];

  constructor(etcd: EtcdServer) {
    this.etcd = etcd;
  }

  static async start(): Promise<Scene> {
    return new Scene(await startEtcd());
  }

  async join(name: string, options: Partial<ContestantOptions> = {}): Promise<Contestant> {
    const { gossip, etcd } = this;
    const contestant = await newContestant({
      name,
      gossip,
      endpoint: etcd.endpoint,
      // A compromise: raising the lineage waits for the last leader's lease to end, but a call to
      // etcd may take only a quarter of the TTL.
      ttlSeconds: 6,
      callTimeoutMs: patienceMs,
      stateDisk: { ...realDisk, waitMs: patienceMs },
      ...options,
    });
    this.all.push(contestant);
    return contestant;
  }

  /** Makes one leader after another step down, until gossip holds an epoch above `epoch`. */
  async stepDownPast(epoch: bigint): Promise<void> {
    await eventually(`a leader above epoch ${epoch}`, async () => {
      const { candidacy } = await this.leader();
      if (candidacy.epoch > epoch) return this.version.epoch === candidacy.epoch;
      await candidacy.stepDown('test');
      return false;
    });
  }

  get version(): Version {
    const held = this.gossip.held(election);
    assert.ok(held !== undefined);
    return held.sealed.record.version;
  }

  leader(): Promise<Contestant> {
    return eventually('somebody leads', () =>
      this.all.find(({ candidacy }) => candidacy.isLeader()),
    ).catch((cause: unknown) => {
      const states = this.all.map(
        ({ name, candidacy }) => `${name} is ${candidacy.state}: ${candidacy.trouble}`,
      );
      throw new Error(['nobody leads', ...states].join('\n'), { cause });
    });
  }

  async untilAllRefuse(says: RegExp): Promise<void> {
    await eventually('all refuse', () =>
      this.all.every(({ candidacy }) => candidacy.state === 'refusing'),
    );
    for (const { candidacy } of this.all) {
      assert.match(candidacy.trouble, says);
      assert.match(
        candidacy.trouble,
        /herald lineage raise --elector 127\.0\.0\.1:\d+ --insecure --yes$/,
      );
      assert.ok(Buffer.byteLength(candidacy.trouble) < 512, 'it fits what Status carries');
      assert.equal(candidacy.isLeader(), false);
    }
  }

  /** Raises the lineage as the command does, retrying until the last leader must have ended. */
  raise(contestant: Contestant): Promise<RaiseAnswer> {
    return eventually('the lineage is raised', async () => {
      const answer = await contestant.runtime.raiseLineage(order);
      if (answer.outcome !== 'leader-lives') return answer;
      // Each attempt opens a connection to every endpoint.
      await delay(Math.min(answer.waitMs, 1_000));
      return false;
    });
  }

  /** Ends all electors. The tier ends too, unless `keepTier` keeps it to remember the history. */
  async endAll({ keepTier = false } = {}): Promise<void> {
    await Promise.all(this.all.splice(0).map((each) => each[Symbol.asyncDispose]()));
    if (!keepTier) this.gossip = new MemoryGossip(parseNodeId('tier'));
  }

  assertForwardOnly(): void {
    const versions = this.gossip.published.map(({ version }) => version);
    for (const [index, version] of versions.entries()) {
      const previous = versions[index - 1];
      assert.ok(previous === undefined || compareVersions(version, previous) > 0);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map((each) => each[Symbol.asyncDispose]()));
    await this.etcd[Symbol.asyncDispose]();
  }
}
