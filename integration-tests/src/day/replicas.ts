/** Three processes of one program, each on its own machine, and the ways in which a platform replaces them. */
import type { Machine, OwnNetwork, Program } from '@herald/testbed';
import type { StopRequest } from './checks.ts';
import type { Place } from './ground.ts';
import type { OldAddress } from './plan.ts';
import { nowMs } from './programs/journal.ts';

interface ReplicaSpec {
  /** The prefix of the machines' names, and a host name for all ready replicas. */
  readonly name: string;
  /** The port of Herald's member. */
  readonly port: number;
  /** Whether the first replica is restarted on its machine instead of moving to a new one. */
  readonly keepsFirstAddress: boolean;
  readonly addPlace: (name: string) => Promise<Place>;
  readonly start: (place: Place) => Program;
  readonly untilReady: (program: Program, machine: Machine) => Promise<unknown>;
}

interface Replica extends Place {
  readonly program: Program;
}

const replicaCount = 3;
/** The time from SIGTERM to SIGKILL that docs/PRODUCTION.md asks for. */
const graceMs = 30_000;

export class Replicas implements AsyncDisposable {
  readonly stops: StopRequest[] = [];
  readonly #network: OwnNetwork;
  readonly #spec: ReplicaSpec;
  readonly #programs: Program[] = [];
  #ready: readonly Replica[] = [];
  #machines = 0;
  #keptMachine: Machine | undefined;

  constructor(network: OwnNetwork, spec: ReplicaSpec) {
    this.#network = network;
    this.#spec = spec;
  }

  /** The members that are ready, and are not being stopped. */
  get places(): readonly { readonly host: string; readonly port: number }[] {
    return this.#ready.map(({ machine }) => ({ host: machine.address, port: this.#spec.port }));
  }

  /** The running processes, also those that are being started or stopped. */
  get programs(): readonly Program[] {
    return this.#programs.filter(({ isRunning }) => isRunning);
  }

  async start(): Promise<void> {
    for (let count = 0; count < replicaCount; count++) await this.#add();
    if (this.#spec.keepsFirstAddress) this.#keptMachine = this.#ready[0]?.machine;
  }

  /** Oldest first, so that the leadership usually moves at each step. */
  async replaceInTurn(oldAddress: OldAddress): Promise<void> {
    for (const replica of this.#ready) await this.#replace([replica], oldAddress);
  }

  replaceAtOnce(oldAddress: OldAddress): Promise<void> {
    return this.#replace(this.#ready, oldAddress);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#ready.map((replica) => this.#remove(replica)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const program of this.#programs) await program[Symbol.asyncDispose]();
  }

  /** A new replica is ready before the old one stops, unless it needs the old one's address. */
  async #replace(old: readonly Replica[], oldAddress: OldAddress): Promise<void> {
    const moving = old.filter(({ machine }) => machine !== this.#keptMachine);
    await Promise.all(moving.map(() => this.#add()));
    await Promise.all(
      old.map(async (replica) => {
        await this.#remove(replica);
        if (!moving.includes(replica)) await this.#add(replica);
        else if (oldAddress === 'is silent') await replica.machine.dropOutgoing();
      }),
    );
  }

  async #add(on?: Place): Promise<void> {
    const place = on ?? (await this.#spec.addPlace(`${this.#spec.name}-${++this.#machines}`));
    const program = this.#spec.start(place);
    this.#programs.push(program);
    await this.#spec.untilReady(program, place.machine);
    this.#setReady([...this.#ready, { ...place, program }]);
  }

  async #remove(replica: Replica): Promise<void> {
    const { machine, program } = replica;
    this.#setReady(this.#ready.filter((each) => each !== replica));
    const startMs = nowMs();
    const hasStopped = program.isRunning && (await program.stop({ graceMs })) === 0;
    this.stops.push({ copy: machine.name, startMs, endMs: nowMs() });
    if (!hasStopped) throw new Error(program.describeEnd());
  }

  #setReady(replicas: readonly Replica[]): void {
    this.#ready = replicas;
    this.#network.name(this.#spec.name, ...this.places.map(({ host }) => host));
  }
}
