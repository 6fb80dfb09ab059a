/**
 * Two electors that share several elections and one etcd, and change their builds in turn, so that each build hands
 * over to the other. Among the candidates are stray keys without a lease, as a backup by get and put leaves them.
 *
 * Herald 0.1 takes the lowest key for the leader even if it is a stray, and leads only when that key is gone. So the
 * election is stuck until an elector of this build deletes the stray. This build must not lead while the stray exists,
 * because the other build would take that for a lost history.
 */
import { Leaderships } from '@herald/lab';
import { eventually, runHerald, startEtcd, startHerald, takeFreePorts } from '@herald/testbed';
import type { EtcdServer, Program } from '@herald/testbed';
import type { History } from '@herald/wire';
import { programOf } from './earlier-build.ts';
import type { Build } from './earlier-build.ts';
import { commitOf, hasHistory } from './releases.ts';

const elections = ['payments', 'mail', 'nightly'] as const;
type SharedElection = (typeof elections)[number];
/** The id in a key that was copied into etcd without its lease. */
const strayId = 'long-gone';

interface ElectorSlot {
  readonly id: string;
  readonly address: string;
  readonly url: string;
}

/** An elector's answer over HTTP. */
interface HttpLeader {
  readonly status: string;
  readonly leader?: { readonly id: string };
  readonly version?: { readonly lineage: number; readonly epoch: string };
}

export interface MixedFleetOutcome {
  /** A description of each violated promise. Empty if all held. */
  readonly broken: readonly string[];
  readonly leaderships: number;
}

export async function rollMixedFleet(
  before: Build,
  after: Build,
  say: (line: string) => void,
): Promise<MixedFleetOutcome> {
  await using etcd = await startEtcd();
  await using fleet = await MixedFleet.lay(etcd);
  const [one, other] = fleet.places;
  if (one === undefined || other === undefined) throw new Error('the fleet has two places');

  await fleet.putStray('nightly');
  await fleet.replace(one, before);
  await fleet.untilLed(['payments', 'mail'], [one]);
  if (before.name === commitOf('0.1.0')) {
    await fleet.untilNamed('nightly', strayId);
    say(`${before.name} alone takes the key without a lease for the leader of nightly`);
  } else {
    await fleet.untilLed(['nightly'], [one]);
  }
  await fleet.replace(other, after);
  await fleet.untilLed(elections, [one, other]);
  say(`with ${after.name} beside it, all elections are led`);

  const steps = [
    ...([
      [one, after],
      [other, before],
      [one, before],
      [other, after],
    ] as const),
  ];
  for (const [place, build] of steps) {
    await fleet.replace(place, build);
    await fleet.untilLed(elections, [one, other]);
    say(`${place.id} is of ${build.name}, and all elections are led`);
    // The stray is behind the current leader. If no elector deletes it, it blocks the next step.
    await fleet.putStray('mail');
    if (fleet.has(after)) await fleet.untilGone('mail');
  }
  const writers = hasHistory(before.name) ? [before, after] : [after];
  await fleet.untilInHistory('payments', writers);
  say(`the history lists each leadership of ${writers.map(({ name }) => name).join(' and ')}`);
  return fleet.judge();
}

class MixedFleet implements AsyncDisposable {
  readonly places: readonly ElectorSlot[];
  readonly #etcd: EtcdServer;
  readonly #running = new Map<ElectorSlot, { readonly build: Build; readonly program: Program }>();
  /** All processes that ever ran, with their ids. */
  readonly #programs: { readonly id: string; readonly build: Build; readonly program: Program }[] =
    [];

  private constructor(etcd: EtcdServer, places: readonly ElectorSlot[]) {
    this.#etcd = etcd;
    this.places = places;
  }

  static async lay(etcd: EtcdServer): Promise<MixedFleet> {
    const ports = await takeFreePorts(4);
    const places = ['elector-1', 'elector-2'].map((id, index) => ({
      id,
      address: `127.0.0.1:${ports[2 * index]}`,
      url: `http://127.0.0.1:${ports[2 * index + 1]}`,
    }));
    return new MixedFleet(etcd, places);
  }

  has(build: Build): boolean {
    return [...this.#running.values()].some((each) => each.build === build);
  }

  /** Stops the elector in `place` gracefully, and starts one of `build`. */
  async replace(place: ElectorSlot, build: Build): Promise<void> {
    await this.#running.get(place)?.program.stop({ graceMs: 60_000 });
    const words = [
      ...['elector', '--id', place.id, '--listen', place.address, '--check', 'off'],
      ...['--http-listen', place.url.slice('http://'.length), '--etcd', this.#etcd.endpoint],
      ...elections.flatMap((election) => ['--election', election]),
      ...this.places.flatMap(({ address }) => ['--join', address]),
    ];
    const program = startHerald(words, {}, { program: programOf(build) });
    this.#running.set(place, { build, program });
    this.#programs.push({ id: place.id, build, program });
    await program.logged('elector ready');
  }

  async putStray(election: SharedElection): Promise<void> {
    const address = '127.0.0.1:1';
    const value = { herald: 1, id: strayId, address, electorAddress: address, metadata: {} };
    const text = JSON.stringify({ ...value, ttlSeconds: 3, priority: 0 });
    await this.#etcd.ctl('put', strayKeyOf(election), text);
  }

  async untilGone(election: SharedElection): Promise<void> {
    await eventually('the key without a lease to be deleted', async () => {
      return (await this.#etcd.keys(strayKeyOf(election))).length === 0;
    });
  }

  /** Waits until each of these electors names the same running leader for each election. */
  async untilLed(which: readonly SharedElection[], by: readonly ElectorSlot[]): Promise<void> {
    for (const election of which) {
      await eventually(`all to name one leader of ${election}`, async () => {
        const answers = await Promise.all(by.map((place) => ask(place, election)));
        const [first] = answers;
        const isLed = by.some(({ id }) => id === first?.leader?.id);
        const isAgreed = answers.every(
          (each) => each?.status === 'current' && each.version?.epoch === first?.version?.epoch,
        );
        return isLed && isAgreed;
      });
    }
  }

  /** Waits until all running electors name that leader. */
  async untilNamed(election: SharedElection, leaderId: string): Promise<void> {
    await eventually(`${leaderId} to be named`, async () => {
      const answers = await Promise.all(
        [...this.#running.keys()].map((each) => ask(each, election)),
      );
      return answers.every((each) => each?.leader?.id === leaderId);
    });
  }

  /** Waits until the history has each leadership of these builds, and claims no cause for any other. */
  async untilInHistory(election: SharedElection, writers: readonly Build[]): Promise<void> {
    await eventually(`the history of ${election} to be right`, async () => {
      const words = ['history', election, '--json', '--etcd', this.#etcd.endpoint];
      const { leaderships } = JSON.parse((await runHerald(words)).stdout) as History;
      const led = this.#programs
        .filter(({ build }) => writers.includes(build))
        .flatMap(({ program }) => program.lines)
        .filter((line) => line['election'] === election && line.msg === 'leadership started')
        .map((line) => String(line['epoch']));
      const listed = new Map(leaderships.map(({ end, epoch }) => [String(epoch), end?.cause]));
      const isRight = ([epoch, cause]: [string, string | undefined]): boolean =>
        cause === undefined || cause === (led.includes(epoch) ? 'shutdown' : 'unknown');
      return (
        led.length > 0 && led.every((epoch) => listed.has(epoch)) && [...listed].every(isRight)
      );
    });
  }

  judge(): MixedFleetOutcome {
    const broken: string[] = [];
    let count = 0;
    for (const election of elections) {
      const led = this.#leadershipsOf(election);
      count += led.all.length;
      for (const [a, b] of led.overlaps())
        broken.push(`${election}: ${a.electorId} and ${b.electorId} led at the same time`);
      const inTime = led.all.toSorted((a, b) => a.startMs - b.startMs);
      for (const [index, { epoch }] of inTime.entries()) {
        const earlier = inTime[index - 1]?.epoch ?? 0n;
        if (epoch <= earlier) broken.push(`${election}: epoch ${epoch} came after ${earlier}`);
      }
    }
    for (const { id, program } of this.#programs) {
      const losses = program.lines.filter(({ msg }) => msg === 'etcd lost its history');
      broken.push(...losses.map(({ reason }) => `${id} refused: ${String(reason)}`));
    }
    return { broken, leaderships: count };
  }

  #leadershipsOf(election: SharedElection): Leaderships {
    const leaderships = new Leaderships();
    for (const { id, program } of this.#programs) {
      for (const line of program.lines)
        if (line['election'] === election) leaderships.read(id, line);
    }
    return leaderships;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { program } of this.#programs) await program[Symbol.asyncDispose]();
  }
}

/** Returns undefined if the elector does not answer or has no record. */
async function ask(
  { url }: ElectorSlot,
  election: SharedElection,
): Promise<HttpLeader | undefined> {
  const asked = fetch(`${url}/v1/elections/${election}/leader`);
  return asked.then((response) => response.json() as Promise<HttpLeader>).catch(() => undefined);
}

function strayKeyOf(election: SharedElection): string {
  return `herald/default/${election}/1a2b3c`;
}
