/**
 * Reconstructs the leaderships from the logs of the electors' pods. A pod's log is deleted with it, so each log is
 * followed while the pod runs.
 */
import type { Program } from '@herald/testbed';
import type { Namespace, Pod } from './cluster.ts';

interface Line {
  readonly msg: string;
  readonly time: string | number;
  readonly epoch: string | number;
  readonly monotonicMs: number;
  readonly leaderUntilMs: number;
}

export class Terms implements AsyncDisposable {
  readonly #namespace: Namespace;
  readonly #followers = new Map<string, Program>();
  /** Times by epoch. They are on the wall clock, because machines share no other clock. */
  readonly #startsMs = new Map<number, number>();
  readonly #endsMs = new Map<number, number>();

  constructor(namespace: Namespace) {
    this.#namespace = namespace;
  }

  /** Reads what these electors have logged until now, and follows them from here on. */
  async catchUp(electors: readonly Pod[]): Promise<void> {
    const take = (line: string): void => this.#take(line);
    for (const { metadata } of electors) {
      const { name, uid } = metadata;
      if (!this.#followers.has(uid)) {
        this.#followers.set(uid, this.#namespace.follow(name, 'elector', take));
      }
      const log = await this.#namespace.tryKubectl('logs', name, '--container=elector');
      log?.split('\n').forEach(take);
    }
  }

  get newestEpoch(): number {
    return Math.max(0, ...this.#startsMs.keys());
  }

  /** For each change of leader after that epoch: how long nobody led. NaN if the end of a term was not logged. */
  gapsMsAfter(epoch: number): readonly number[] {
    const terms = [...this.#startsMs].sort(([a], [b]) => a - b);
    return terms.flatMap(([later, startMs], index) => {
      const [earlier] = terms[index - 1] ?? [];
      if (later <= epoch || earlier === undefined) return [];
      return [startMs - (this.#endsMs.get(earlier) ?? NaN)];
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Array.from(this.#followers.values(), (follower) => follower.kill()));
  }

  #take(text: string): void {
    if (!/^\{.*"msg":"leadership (started|ended)".*\}$/.test(text)) return;
    const { epoch, leaderUntilMs, monotonicMs, msg, time } = JSON.parse(text) as Line;
    const atMs = new Date(time).getTime();
    if (msg === 'leadership started') this.#startsMs.set(Number(epoch), atMs);
    // It led no longer than its lease, however late it noticed.
    else this.#endsMs.set(Number(epoch), atMs - Math.max(0, monotonicMs - leaderUntilMs));
  }
}
