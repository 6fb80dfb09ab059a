/** All processes of a day, and the events that happen to them. */
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  eventually,
  startProgram,
  TcpBalancer,
  type EndedProgram,
  type OwnNetwork,
  type Program,
} from '@herald/testbed';
import { isOk } from '../deploy/service.ts';
import { toSpans, type Span, type StopRequest } from './checks.ts';
import { addRoundTrip } from './distance.ts';
import type { Ground, Place } from './ground.ts';
import type { DayEvent, Setting } from './plan.ts';
import { untilPresented } from './presented.ts';
import type { CallersOptions, Habit } from './programs/callers.ts';
import type { CopyOptions } from './programs/copy.ts';
import type { CrontabOptions } from './programs/crontab.ts';
import { election, nowMs, type Entry } from './programs/journal.ts';
import { servicePorts } from './programs/service.ts';
import { Replicas } from './replicas.ts';

const ports = { elector: 7400, node: 7410, http: 9400 } as const;
export const heraldScript = 'node_modules/.bin/herald';
const balancerAwayMs = 2_000;
/** Longer than the default lease, so that calls cannot get through on a record from before the event. */
const restMs = 4_000;
/** The default lease, which is the distance that docs/ETCD.md asks for between two restarts of members. */
const advisedRestartGapMs = 3_000;

const crontabs = ['cron-1', 'cron-2', 'cron-3'];

const clients: readonly Habit[] = [
  { name: 'busy-1', way: 'fetch', pauseMs: 20, workMs: 30 },
  { name: 'busy-2', way: 'fetch', pauseMs: 100, workMs: 30 },
  { name: 'steady-1', way: 'fetch', pauseMs: 300, workMs: 30 },
  { name: 'steady-2', way: 'fetch', pauseMs: 500, workMs: 30 },
  { name: 'slow', way: 'fetch', pauseMs: 300, workMs: 700 },
  { name: 'rare', way: 'fetch', pauseMs: 3_000, workMs: 30 },
  { name: 'bursts', way: 'fetch', pauseMs: 1_500, workMs: 30, burst: 6 },
  { name: 'work-slow', way: 'withLeader', pauseMs: 100, workMs: 700 },
  { name: 'work-rare', way: 'withLeader', pauseMs: 3_000, workMs: 30, burst: 2 },
  { name: 'stub-steady', way: 'stub', pauseMs: 200, workMs: 30 },
  { name: 'stub-rare', way: 'stub', pauseMs: 3_000, workMs: 30, burst: 10 },
];

/** The stubs share the election with the HTTP callers, so they map each machine's HTTP port to its gRPC port. */
function grpcAddresses({ address }: OwnNetwork): Record<string, string> {
  const hosts = Array.from({ length: 254 }, (_, at) => address.replace(/\d+$/, String(at + 1)));
  const { http, grpc } = servicePorts;
  return Object.fromEntries(hosts.map((host) => [`${host}:${http}`, `${host}:${grpc}`]));
}

export class DayFleet implements AsyncDisposable {
  readonly #network: OwnNetwork;
  readonly #project: string;
  readonly #setting: Setting;
  readonly #ground: Ground;
  readonly #copies: Replicas;
  readonly #nodes: Replicas;
  readonly #balancer: TcpBalancer;
  readonly #entries: Entry[] = [];
  readonly #stepDowns: StopRequest[] = [];
  readonly #crontabs: Program[] = [];
  #operator: Place | undefined;
  #callers: Program | undefined;
  #relay: Program | undefined;
  /** Whether the present event has not had its pause yet. */
  #isPauseDue = false;
  #pausing: Promise<void> | undefined;

  constructor(network: OwnNetwork, ground: Ground, project: string, setting: Setting) {
    this.#network = network;
    this.#project = project;
    this.#setting = setting;
    this.#ground = ground;
    this.#copies = new Replicas(network, {
      name: 'copy',
      port: ports.elector,
      keepsFirstAddress: setting.seeds === 'list' && !setting.hasNodes,
      addPlace: (name) => ground.addPlace(name, 'elector'),
      start: (place) => this.#startCopy(place),
      untilReady: (program) => program.logged('ready'),
    });
    this.#nodes = new Replicas(network, {
      name: 'node',
      port: ports.node,
      keepsFirstAddress: setting.seeds === 'list',
      addPlace: (name) => ground.addPlace(name, 'node'),
      start: (place) => this.#startNode(place),
      untilReady: (program, { name, address }) =>
        eventually(
          `${name} to be ready`,
          () => {
            if (!program.isRunning) throw new Error(program.describeEnd());
            return isOk(`http://${address}:${ports.http}/readyz`);
          },
          { pollMs: 200 },
        ),
    });
    const place = { host: network.address, port: ports.elector };
    this.#balancer = new TcpBalancer(place, () => this.#seedMembers.places);
  }

  get spans(): readonly Span[] {
    return toSpans(this.#entries);
  }

  get stopRequests(): readonly StopRequest[] {
    return [...this.#copies.stops, ...this.#stepDowns];
  }

  get #seedMembers(): Replicas {
    return this.#setting.hasNodes ? this.#nodes : this.#copies;
  }

  async start(): Promise<void> {
    await this.#copies.start();
    if (this.#setting.hasNodes) await this.#nodes.start();
    await this.#balancer.start();
    this.#callers = await this.#startCallers();
    this.#operator = await this.#ground.addPlace('operator', 'operator');
    if (this.#setting.isProduction) for (const id of crontabs) await this.#startCrontab(id);
  }

  async cause(event: DayEvent): Promise<void> {
    this.#isPauseDue = true;
    try {
      await this.#act(event);
    } finally {
      this.#isPauseDue = false;
      await this.#pausing;
    }
  }

  #act(event: DayEvent): Promise<void> {
    switch (event.kind) {
      case 'rolling deployment':
        return this.#copies.replaceInTurn(event.oldAddress);
      case 'blue/green deployment':
        return this.#copies.replaceAtOnce(event.oldAddress);
      case 'nodes replaced':
        return this.#nodes.replaceInTurn(event.oldAddress);
      case 'balancer away':
        return this.#restartBalancer();
      case 'rolling restart of etcd':
        return this.#restartEtcd();
      case 'certificates renewed':
        return this.#renewCertificates();
      case 'step-down':
        return this.#stepDown();
    }
  }

  askStatus(): Promise<EndedProgram> {
    return this.#asOperator('status');
  }

  /** Keeps events apart: pauses, and waits until each client has ended a call that it began in or after that pause. */
  async rest(): Promise<void> {
    const sinceMs = nowMs();
    await pause(restMs);
    const untilMs = nowMs();
    const haveAllCalled = (): boolean => {
      if (this.#callers?.isRunning === false) throw new Error(this.#callers.describeEnd());
      const calls = this.spans.filter(({ kind, startMs }) => kind === 'call' && startMs > sinceMs);
      const ended = calls.filter(({ endMs }) => endMs !== undefined);
      const isWaiting = calls.some(
        ({ startMs, endMs }) => startMs < untilMs && endMs === undefined,
      );
      return !isWaiting && clients.every(({ name }) => ended.some(({ by }) => by === name));
    };
    await eventually('a call of each client to end', haveAllCalled, { pollMs: 250 });
  }

  /** Lets calls and work end, so that the records are complete. */
  async stop(): Promise<void> {
    const users = [...(this.#callers ? [this.#callers] : []), ...this.#crontabs];
    // Only the crontab itself gets the signal, so that a line that has begun can end.
    for (const crontab of this.#crontabs) crontab.signal('SIGTERM');
    await Promise.all([this.#callers?.stop(), ...this.#crontabs.map((each) => each.ended())]);
    await Promise.all([this.#copies.stop(), this.#nodes.stop()]);
    for (const program of users) if (program.exit !== 0) throw new Error(program.describeEnd());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const parts = [
      this.#callers,
      this.#relay,
      this.#balancer,
      this.#nodes,
      this.#copies,
      ...this.#crontabs,
    ];
    for (const part of parts) await part?.[Symbol.asyncDispose]();
  }

  async #pauseSlowParty(leader: Program): Promise<void> {
    const slow = this.#setting.slowParty;
    if (slow?.kind !== 'pause') return;
    await pause(slow.afterMs);
    const paused = {
      callers: [this.#callers!],
      leader: [leader],
      standbys: this.#copies.programs.filter((each) => each !== leader),
      etcd: this.#ground.etcdMembers,
    }[slow.party];
    for (const each of paused) each.pause();
    await pause(slow.ms);
    for (const each of paused) each.resume();
  }

  async #restartBalancer(): Promise<void> {
    await this.#balancer.stop();
    await pause(balancerAwayMs);
    await this.#balancer.start();
  }

  /**
   * Without a gap, all three members stop within about a second. A busy service needs that long to
   * connect to one of them, and then has too little of its lease left to sign in.
   */
  async #restartEtcd(): Promise<void> {
    const { hasPassword, turnMs } = this.#setting;
    const gapMs = hasPassword && turnMs > 0 ? advisedRestartGapMs : 0;
    for (const member of this.#ground.etcdMembers) {
      const gap = pause(gapMs);
      await member.stop();
      await member.start({ pollMs: 250 });
      await gap;
    }
  }

  async #renewCertificates(): Promise<void> {
    await this.#ground.renewKeys();
    for (const place of this.#copies.places) await untilPresented(this.#ground, 'elector', place);
    for (const place of this.#nodes.places) await untilPresented(this.#ground, 'node', place);
  }

  async #stepDown(): Promise<void> {
    const leader = await eventually('a leader', () =>
      this.spans.findLast(({ kind, endMs }) => kind === 'leadership' && endMs === undefined),
    );
    const startMs = nowMs();
    const command = await this.#asOperator('step-down', '--election', election);
    this.#stepDowns.push({ copy: leader.by, startMs, endMs: nowMs() });
    if (command.exit !== 0) throw new Error(command.describeEnd());
  }

  #startCopy(place: Place): Program {
    const { machine, keys } = place;
    const options: CopyOptions = {
      id: machine.name,
      host: machine.address,
      electorPort: ports.elector,
      etcd: this.#ground.etcd,
      keys,
      turnMs: this.#setting.turnMs,
      ttlSeconds: this.#setting.ttlSeconds,
    };
    return this.#startScript('copy.ts', [JSON.stringify(options)], place);
  }

  #startNode(place: Place): Program {
    const { name, address } = place.machine;
    const seeds = this.#ground.seedList(`copy:${ports.elector}`);
    const words = [
      ...['node', '--id', name, '--keys', place.keys, '--join', seeds.join()],
      ...['--listen', `${address}:${ports.node}`, '--http-listen', `${address}:${ports.http}`],
    ];
    return this.#startScript(heraldScript, words, place);
  }

  async #startCallers(): Promise<Program> {
    const listed = this.#seedMembers.places.map(({ host, port }) => `${host}:${port}`);
    const seeds = this.#setting.seeds === 'list' ? listed : [this.#balancer.address];
    const place = await this.#ground.addPlace('callers', 'client');
    const { machine, keys } = place;
    if (this.#setting.reach === 'seeds') {
      const hosts = seeds.map((seed) => seed.split(':')[0]).join(', ');
      await machine.dropOutgoing(
        `tcp dport { ${ports.elector}, ${ports.node} } ip daddr != { ${hosts} }`,
      );
    }
    const slow = this.#setting.slowParty;
    if (slow?.kind === 'round trip') this.#relay = await addRoundTrip(machine, slow.ms);
    const options: CallersOptions = {
      seeds: this.#ground.seedList(...seeds),
      keys,
      clients,
      grpcAddresses: grpcAddresses(this.#network),
      turnMs: slow?.kind === 'turns' ? slow.ms : 0,
    };
    return this.#startScript('callers.ts', [JSON.stringify(options)], place);
  }

  async #startCrontab(id: string): Promise<void> {
    const place = await this.#ground.addPlace(id, 'elector');
    const { endpoints, prefix = '' } = this.#ground.etcd;
    const options: CrontabOptions = {
      id,
      variables: { HERALD_ETCD: endpoints.join(), HERALD_PREFIX: prefix, HERALD_KEYS: place.keys },
    };
    this.#crontabs.push(this.#startScript('crontab.ts', [JSON.stringify(options)], place));
  }

  async #asOperator(...words: readonly string[]): Promise<Program> {
    const seeds = this.#ground.seedList(this.#balancer.address);
    const access = ['--keys', this.#operator!.keys, '--join', seeds.join()];
    await using command = this.#startScript(heraldScript, [...words, ...access], this.#operator!);
    await command.ended();
    return command;
  }

  #startScript(script: string, words: readonly string[], { machine, node }: Place): Program {
    const program: Program = startProgram([...node, join(this.#project, script), ...words], {
      name: machine.name,
      cwd: this.#project,
      // The developer's own settings for Herald and Node must not reach the fleet.
      env: { PATH: process.env['PATH'], XDG_CONFIG_HOME: this.#project },
      onLog: (line) => {
        if (line.msg !== 'began' && line.msg !== 'ended') return;
        const entry = line as unknown as Entry;
        this.#entries.push(entry);
        if (!this.#isPauseDue || entry.kind !== 'leadership' || entry.msg !== 'ended') return;
        this.#isPauseDue = false;
        this.#pausing = this.#pauseSlowParty(program);
      },
    });
    return program;
  }
}
