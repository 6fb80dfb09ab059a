/** The callers of a release, in a pod of their own, and what became of each of their calls. */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, type Program } from '@herald/testbed';
import { isReady, rolloutLimits, type Namespace, type Pod } from './cluster.ts';
import type { Call } from './pods/caller.ts';

/** The calls that were made during an event. */
export interface Calls {
  readonly calls: readonly Call[];
  readonly failed: readonly Call[];
}

/** The number of calls after the end of an event that still count towards it. */
const trailingCalls = 40;
const isServed = (call?: Call): boolean => call?.outcome === 200 || call?.outcome === 201;
const limits = { timeoutMs: rolloutLimits.timeoutMs };

/** The command of a container that runs a program of `pods/`. */
export async function commandOf(
  program: 'caller' | 'payer' | 'service',
): Promise<readonly string[]> {
  const source = await readFile(new URL(`pods/${program}.ts`, import.meta.url), 'utf8');
  return ['node', '--input-type=module-typescript', '--eval', source];
}

export class Traffic implements AsyncDisposable {
  /** By their numbers. A call that has not ended leaves a hole. */
  readonly #calls: (Call | undefined)[] = [];
  readonly #log: Program;

  private constructor(namespace: Namespace, pod: string) {
    this.#log = namespace.follow(pod, 'caller', (line) => {
      if (!line.startsWith('{')) return;
      const call = JSON.parse(line) as Call;
      this.#calls[call.number] = call;
    });
  }

  /** @param pod Fields of the pod's spec. Its container is named `caller`, and prints a `Call` on each line. */
  static async start(namespace: Namespace, machine: string, pod: object): Promise<Traffic> {
    const labels = { app: 'caller' };
    const spec = { nodeSelector: { 'kubernetes.io/hostname': machine }, ...pod };
    // A drain leaves the pod of a DaemonSet where it is.
    const daemonSet = {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'caller' },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
    };
    await writeFile(join(namespace.folder, 'caller.json'), JSON.stringify(daemonSet));
    await namespace.kubectl('create', '--filename=caller.json');
    const { metadata } = await eventually(
      "the caller's pod",
      async () => (await namespace.list<Pod>('pods', '--selector=app=caller')).find(isReady),
      rolloutLimits,
    );
    return new Traffic(namespace, metadata.name);
  }

  /** One more than the highest number of a call that has ended. */
  get position(): number {
    if (!this.#log.isRunning) throw new Error(this.#log.describeEnd());
    return this.#calls.length;
  }

  /** Waits until a new call has been served, and resolves with the pod that served it. */
  async served(): Promise<string> {
    const from = this.position;
    const probe = (): string | undefined =>
      this.#calls.slice(from, this.position).findLast(isServed)?.by;
    return eventually('a call to be served', probe, limits);
  }

  /** Waits until the calls with these numbers have ended. */
  between(from: number, to: number): Promise<readonly Call[]> {
    const probe = (): readonly Call[] | false => {
      const ended = this.#calls.slice(from, Math.min(to, this.position)).filter((call) => !!call);
      return ended.length === to - from && ended;
    };
    return eventually(`calls ${from} to ${to} to end`, probe, limits);
  }

  /** Waits for the calls from this position until shortly after now. */
  async since(from: number): Promise<Calls> {
    const calls = await this.between(from, this.position + trailingCalls);
    return { calls, failed: calls.filter((call) => !isServed(call)) };
  }

  /** Waits until so many more calls have ended. */
  next(count: number): Promise<readonly Call[]> {
    return this.between(this.position, this.position + count);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#log.kill();
  }
}
