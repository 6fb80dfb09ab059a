/**
 * A cluster whose members are replaced one by one with those of another build, while callers of both builds make calls.
 * Halfway through, each elector leads once, so that each build gets records from the other. At the end the upgrade is
 * rolled back. One more elector leads several elections, so its records travel in batches.
 */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseClusterName, parseNodeId } from '@herald/core';
import { Leaderships } from '@herald/lab';
import { writeClusterKeys } from '@herald/certs';
import {
  eventually,
  patienceMs,
  runHerald,
  startEtcd,
  startHerald,
  startProgram,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import type { Program } from '@herald/testbed';
import type { CallerReport } from './caller.ts';
import { programOf } from './earlier-build.ts';
import type { Build } from './earlier-build.ts';
import { isOk, startService } from './service.ts';
import type { Service } from './service.ts';
import { findWrongAnswers } from './wrong-answers.ts';

const electorCount = 3;
const nodeCount = 4;
const shards = ['shard-1', 'shard-2', 'shard-3'];
/** The default lease. */
const ttlMs = 3_000;
/** Turns on TLS, because tests run in plain text by default. */
const withKeys = { HERALD_INSECURE: '' };
const callerProgram = fileURLToPath(new URL('caller.js', import.meta.url));
const soon = { timeoutMs: patienceMs, pollMs: 100 };

export interface UpgradeOutcome {
  /** A description of each violated promise. Empty if all held. */
  readonly broken: readonly string[];
  readonly calls: number;
  readonly leaderships: number;
}

/** A member that keeps its name, ports and keys when its build changes. */
interface MemberSlot {
  readonly id: string;
  readonly words: readonly string[];
  /** Where it answers over gRPC, and over HTTP. */
  readonly address: string;
  readonly url: string;
}

export async function upgradeWhileCalled(
  before: Build,
  after: Build,
  say: (line: string) => void,
): Promise<UpgradeOutcome> {
  await using folder = await temporaryFolder('herald-upgrade');
  await using etcd = await startEtcd();
  await using cluster = await UpgradedCluster.lay(folder.path, etcd.endpoints);
  const { electors, nodes, sharded } = cluster;
  const all = [...electors, ...nodes, sharded];
  const half = all.filter((each, index) => index % 2 === 0 || each === sharded);

  for (const place of all) await cluster.replace(place, before);
  for (const build of [before, after]) cluster.call(build);
  await cluster.untilCalled();
  say(`all members are of ${before.name}`);
  for (const place of half) await cluster.replace(place, after);
  for (const elector of electors) await cluster.letLead(elector, [before, after]);
  await cluster.untilShardsAreKnown();
  say(`half of them are of ${after.name}, and each elector has led`);
  for (const place of all.filter((each) => !half.includes(each)))
    await cluster.replace(place, after);
  await cluster.untilCalled();
  say(`all are of ${after.name}`);
  for (const place of all) await cluster.replace(place, before);
  await cluster.untilCalled();
  say('all are back');
  return cluster.judge();
}

class UpgradedCluster implements AsyncDisposable {
  readonly electors: readonly MemberSlot[];
  readonly nodes: readonly MemberSlot[];
  readonly sharded: MemberSlot;
  readonly #keys: string;
  readonly #services: readonly Service[];
  /** The processes of each slot, newest last. Replaced ones are kept for their logs. */
  readonly #programs = new Map<MemberSlot, Program[]>();
  readonly #callers: AsyncDisposable[] = [];
  readonly #reports: CallerReport[] = [];

  private constructor(
    keys: string,
    services: readonly Service[],
    electors: readonly MemberSlot[],
    nodes: readonly MemberSlot[],
    sharded: MemberSlot,
  ) {
    this.#keys = keys;
    this.#services = services;
    this.electors = electors;
    this.nodes = nodes;
    this.sharded = sharded;
  }

  /** Assigns each member its slot, without starting any. */
  static async lay(keys: string, etcd: readonly string[]): Promise<UpgradedCluster> {
    const ids = Array.from({ length: electorCount }, (_, index) => `elector-${index + 1}`);
    await writeClusterKeys({
      folder: keys,
      cluster: parseClusterName('prod'),
      etcd: [],
      validForMs: 3_600_000,
      electors: [...ids, 'sharded'].map((id) => parseNodeId(id)),
    });
    const ports = await takeFreePorts(2 * (electorCount + nodeCount + 1));
    const takeAddress = (): string => `127.0.0.1:${ports.pop() ?? 0}`;
    const listens = ids.map(takeAddress);
    const join = (holder: string, listen: string, http: string): string[] => [
      ...['--keys', `${keys}/${holder}`, '--listen', listen, '--http-listen', http],
      ...listens.flatMap((address) => ['--join', address]),
    ];
    const services: Service[] = [];
    const electors: MemberSlot[] = [];
    for (const [index, id] of ids.entries()) {
      const http = takeAddress();
      const service = await startService(`http://${http}`);
      services.push(service);
      const stand = ['--election', `payments=${service.address}`, '--etcd', String(etcd[0])];
      const words = ['elector', ...join(id, String(listens[index]), http), ...stand];
      electors.push({ id, url: `http://${http}`, address: String(listens[index]), words });
    }
    const nodes = Array.from({ length: nodeCount }, (_, index): MemberSlot => {
      const [id, address, http] = [`node-${index + 1}`, takeAddress(), takeAddress()];
      const words = ['node', '--id', id, ...join('node', address, http)];
      return { id, url: `http://${http}`, address, words };
    });
    const [address, http] = [takeAddress(), takeAddress()];
    const words = [
      ...[
        'elector',
        ...join('sharded', address, http),
        '--etcd',
        String(etcd[0]),
        '--check',
        'off',
      ],
      ...shards.flatMap((shard) => ['--election', shard]),
    ];
    const sharded = { id: 'sharded', url: `http://${http}`, address, words };
    return new UpgradedCluster(keys, services, electors, nodes, sharded);
  }

  /** Stops the member in `place`, if there is one, and starts one of `build`. Resolves when it is ready. */
  async replace(place: MemberSlot, build: Build): Promise<void> {
    const programs = this.#programs.get(place) ?? [];
    this.#programs.set(place, programs);
    // The stop is graceful, because a killed leader would not log the end of its leadership.
    await programs.at(-1)?.stop({ graceMs: patienceMs });
    await programs.at(-1)?.[Symbol.asyncDispose]();
    const program = startHerald(place.words, withKeys, { program: programOf(build) });
    programs.push(program);
    await eventually(
      `${place.id} of ${build.name} to be ready`,
      () => {
        if (program.exit !== undefined) throw new Error(program.describeEnd());
        return isOk(`${place.url}/readyz`);
      },
      soon,
    );
  }

  /** Starts callers with the client of this build, one for each node. */
  call({ folder }: Build): void {
    const library = join(folder, 'packages/client/dist/index.js');
    const seeds = this.nodes.map(({ address }) => address);
    this.#callers.push(
      startProgram(
        [process.execPath, callerProgram, library, join(this.#keys, 'client'), ...seeds],
        {
          name: `callers of ${folder}`,
          onLine: (line, stream) => {
            // Output on standard error is a stack trace.
            if (stream === 'stdout') this.#reports.push(JSON.parse(line) as CallerReport);
            else this.#reports.push({ kind: 'failed', why: line });
          },
        },
      ),
    );
  }

  /** Waits until further calls have succeeded. */
  async untilCalled(): Promise<void> {
    const calls = this.#calls;
    await eventually('a call', () => this.#calls > calls, soon);
  }

  /** Waits until each node can name the leader of each shard. */
  async untilShardsAreKnown(): Promise<void> {
    for (const { id, url } of this.nodes) {
      for (const shard of shards) {
        const knows = (): Promise<boolean> => isOk(`${url}/v1/elections/${shard}/leader`);
        await eventually(`${id} to know the leader of ${shard}`, knows, soon);
      }
    }
  }

  /** Has leaders step down until this elector leads, by the commands of all these builds. */
  async letLead(elector: MemberSlot, builds: readonly Build[]): Promise<void> {
    const operator = ['--keys', join(this.#keys, 'operator'), '--join', elector.address];
    const words = ['step-down', '--election', 'payments', ...operator];
    let tried = 0;
    const leads = async (): Promise<boolean> => {
      if (await isOk(`${elector.url}/leader`)) return true;
      const build = builds[tried++ % builds.length];
      await runHerald(words, withKeys, { program: build && programOf(build) });
      return false;
    };
    await eventually(`${elector.id} to lead`, leads, soon);
    await this.untilCalled();
  }

  judge(): UpgradeOutcome {
    const leaderships = new Leaderships();
    const refusals: string[] = [];
    const vouchings: { epoch: bigint; atMs: number }[] = [];
    for (const [{ id }, programs] of this.#programs) {
      for (const line of programs.flatMap(({ lines }) => lines)) {
        const isRefusal =
          line.msg === 'record refused' || String(line['reason']).startsWith('malformed');
        if (isRefusal) refusals.push(`${id} refused a message: ${JSON.stringify(line)}`);
        if (id === this.sharded.id) continue;
        // No elector is paused here, so a leadership counts until its end is logged, even past its deadline.
        leaderships.read(id, { ...line, leaderUntilMs: Infinity });
        if (line.msg === 'leader record published' && line['leaderId'] !== id)
          vouchings.push({ epoch: BigInt(String(line['epoch'])), atMs: Number(line.monotonicMs) });
      }
    }
    const broken = leaderships
      .overlaps()
      .map(([one, other]) => `${one.electorId} and ${other.electorId} led at the same time`);
    broken.push(...refusals);
    for (const report of this.#reports)
      if (report.kind === 'failed') broken.push(`a call failed: ${report.why}`);
    const answers = this.#reports.filter((report) => report.kind === 'answer');
    broken.push(...findWrongAnswers(answers, { leaderships: leaderships.all, vouchings, ttlMs }));
    return { broken, calls: this.#calls, leaderships: leaderships.all.length };
  }

  get #calls(): number {
    return this.#services.reduce((sum, { served }) => sum + served, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const callers of this.#callers) await callers[Symbol.asyncDispose]();
    for (const programs of this.#programs.values()) await programs.at(-1)?.[Symbol.asyncDispose]();
    for (const service of this.#services) service[Symbol.dispose]();
  }
}
