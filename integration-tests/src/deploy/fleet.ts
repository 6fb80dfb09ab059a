/** Members on one etcd whose builds change in turn, and the promises that all such fleets keep. */
import { Leaderships } from '@herald/lab';
import {
  patienceMs,
  startHerald,
  takeFreePorts,
  type LogLine,
  type Program,
} from '@herald/testbed';
import { findBrokenInLogs } from '../test-support/leaderships.ts';
import { startingFrom, type Build } from './earlier-build.ts';

/** A member that keeps its name and ports when its build changes. */
export interface Slot {
  readonly id: string;
  /** Where it answers over gRPC, and over HTTP. */
  readonly address: string;
  readonly url: string;
}

export interface FleetOutcome {
  /** A description of each violated promise. Empty if all held. */
  readonly broken: readonly string[];
  readonly leaderships: Leaderships['all'];
}

export async function takeSlots(ids: readonly string[]): Promise<readonly Slot[]> {
  const addresses = (await takeFreePorts(2 * ids.length)).map((port) => `127.0.0.1:${port}`);
  return ids.map((id, index) => ({
    id,
    address: String(addresses[2 * index]),
    url: `http://${addresses[2 * index + 1]}`,
  }));
}

export class Fleet implements AsyncDisposable {
  readonly #seeds: readonly Slot[];
  readonly #env: Readonly<Record<string, string>>;
  /** All processes that ever ran, oldest first. Replaced ones are kept for their logs. */
  readonly #started: { readonly id: string; readonly build: Build; readonly program: Program }[] =
    [];
  readonly #owned: (AsyncDisposable | Disposable)[] = [];

  constructor(seeds: readonly Slot[], env: Readonly<Record<string, string>> = {}) {
    this.#seeds = seeds;
    this.#env = env;
  }

  /** Disposes of `part` with the fleet. */
  use<Part extends AsyncDisposable | Disposable>(part: Part): Part {
    this.#owned.unshift(part);
    return part;
  }

  /** Stops the member in the slot, if there is one, and starts one of `build`. */
  async replace(
    { address, id, url }: Slot,
    build: Build,
    command: readonly string[],
  ): Promise<Program> {
    const former = this.#started.findLast((each) => each.id === id)?.program;
    // The stop is graceful, because a killed leader would not log the end of its leadership.
    await former?.stop({ graceMs: patienceMs });
    const listen = ['--listen', address, '--http-listen', new URL(url).host];
    const join = this.#seeds.flatMap((seed) => ['--join', seed.address]);
    const words = command.toSpliced(1, 0, ...listen, ...join);
    const program = this.use(startHerald(words, this.#env, startingFrom(build)));
    this.#started.push({ id, build, program });
    return program;
  }

  get log(): readonly { readonly id: string; readonly build: Build; readonly line: LogLine }[] {
    return this.#started.flatMap(({ build, id, program }) =>
      program.lines.map((line) => ({ id, build, line })),
    );
  }

  /** Checks that these elections had one leader at a time and rising epochs, and that no elector refused etcd. */
  judge(elections: readonly string[]): FleetOutcome {
    const { log } = this;
    const broken = log
      .filter(({ line }) => line.msg === 'etcd lost its history')
      .map(({ id, line }) => `${id} refused: ${String(line['reason'])}`);
    const leaderships = elections.flatMap((election) => {
      const led = new Leaderships();
      // No elector is paused here, so a leadership counts until its end is logged, even past its deadline.
      for (const { id, line } of log)
        if (line['election'] === election) led.read(id, { ...line, leaderUntilMs: Infinity });
      if (led.all.length === 0) broken.push(`${election}: no leadership was logged`);
      broken.push(...findBrokenInLogs(led.all).map((text) => `${election}: ${text}`));
      return led.all;
    });
    return { broken, leaderships };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const part of this.#owned) {
      if (Symbol.dispose in part) part[Symbol.dispose]();
      else await part[Symbol.asyncDispose]();
    }
  }
}
