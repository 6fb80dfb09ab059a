/** Many watching clients whose seeds are the electors, in processes of their own. */
import { eventually, Worker } from '@herald/testbed';
import type { WaitLimits } from '@herald/testbed';
import type { CrowdCounts, CrowdPlan, CrowdWorker } from './crowd-worker.ts';
import type { ClientUpdate } from './recovery.ts';

const processes = 2;
/** The arrival of the clients is not the trouble that is measured. */
const openedAtOnce = 20;

export class Crowd implements AsyncDisposable {
  readonly #plan: CrowdPlan;
  readonly #workers = Array.from(
    { length: processes },
    (_, index) =>
      new Worker<CrowdWorker>(
        `clients-${index + 1}`,
        new URL('./crowd-worker.js', import.meta.url),
      ),
  );

  constructor(plan: CrowdPlan) {
    this.#plan = plan;
  }

  /** Resolves when all of them know the leader. */
  async open(count: number, limits: WaitLimits): Promise<void> {
    for (let batch = 0; batch * openedAtOnce < count; batch++) {
      const before = batch * openedAtOnce;
      const open = Math.min(before + openedAtOnce, count);
      await this.#workers[batch % processes]?.call('open', open - before, this.#plan);
      const allKnow = async (): Promise<boolean> => (await this.counts()).knowing === open;
      await eventually(`${open} clients to know the leader`, allKnow, { ...limits, pollMs: 100 });
    }
  }

  async counts(): Promise<CrowdCounts> {
    const { seeds } = this.#plan;
    const replies = await Promise.all(this.#workers.map((each) => each.call('counts', seeds)));
    const total = (name: keyof CrowdCounts) => replies.reduce((sum, each) => sum + each[name], 0);
    return {
      handshakes: total('handshakes'),
      questions: total('questions'),
      knowing: total('knowing'),
      atElectors: total('atElectors'),
    };
  }

  /** Of each client. */
  async updates(): Promise<readonly (readonly ClientUpdate[])[]> {
    return (await Promise.all(this.#workers.map((each) => each.call('updates')))).flat();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#workers.map((worker) => worker[Symbol.asyncDispose]()));
  }
}
