/**
 * One machine of a simulation. It runs a program with the real elector, and restarts it whenever it
 * ends, unless that program is `herald once`.
 */
import {
  parseAddress,
  parseNodeId,
  type Address,
  type ElectionName,
  type NodeId,
} from '@herald/core';
import type { Logger } from '@herald/program/log';
import { Network, type Call } from './network.ts';
import type { Surroundings } from './surroundings.ts';
import { VirtualDisk } from './virtual-disk.ts';
import { VirtualProcess, type ClockErrors } from './virtual-process.ts';
import type { Candidacy } from '#src/candidacy';
import { isElectorError } from '#src/errors';
import { startRuntime, type ElectorRuntime } from '#src/runtime';
import { takeSettings, type GivenOptions } from '#src/options/settings';
import { noMeter, type Meter } from '#src/report/meter';
import { MemoryGossip } from '#src/test-support/memory-gossip';

export const endpoints = ['http://127.0.0.1:1', 'http://127.0.0.1:2', 'http://127.0.0.1:3'];

/** One process, from its start to its end. */
export interface Life {
  readonly process: VirtualProcess;
  readonly gossip: MemoryGossip;
  /** Undefined until etcd has answered. */
  runtime: ElectorRuntime | undefined;
  /** The last deadline that was sent to its guardian, on the process's clock. */
  guardedUntilMs: number;
  /** Calls of the application that have not ended. */
  openCalls: number;
}

interface MachineOptions {
  readonly id: string;
  readonly port: number;
  readonly clock: ClockErrors;
  readonly elector: GivenOptions;
  /** Whether it runs `herald once`, which is not a member, and runs only after `start`. */
  readonly isOnce: boolean;
}

export class Machine {
  readonly id: NodeId;
  readonly address: Address;
  readonly network: Network;
  readonly disk = new VirtualDisk();
  /** What its health check answers, if it has one. */
  isHealthy = true;
  /** Until this time the machine neither receives nor sends leader records. */
  isolatedUntilMs = 0;
  /** The takeovers that its processes have counted as unplanned. */
  unplannedCount = 0;
  refusedMs = 0;
  /** The program's own code, run at each start. */
  onStart = (_runtime: ElectorRuntime, _life: Life): void => undefined;
  readonly #options: MachineOptions;
  readonly #around: Surroundings;
  #life: Life;

  constructor(options: MachineOptions, around: Surroundings) {
    const { etcd, random, time } = around;
    this.id = parseNodeId(options.id);
    this.#options = options;
    this.#around = around;
    this.address = parseAddress(`127.0.0.1:${options.port}`);
    const onCall = ({ method, request }: Call): void => {
      around.onCall(this.id, options.elector.surviveOutageMs !== undefined);
      if (method === 'leaseRevoke')
        around.pledges.revoking(this.#life, BigInt((request as { ID: string }).ID));
    };
    this.network = new Network({ etcd, random, time, onCall });
    this.#life = this.#begin();
    if (!options.isOnce) return;
    this.#life.process.kill();
    this.isolatedUntilMs = Infinity;
  }

  get life(): Life {
    return this.#life;
  }

  /** Undefined while its process starts, or is dead. */
  get runtime(): ElectorRuntime | undefined {
    return this.#life.process.isDead ? undefined : this.#life.runtime;
  }

  candidacy(election: ElectionName): Candidacy | undefined {
    return this.runtime?.candidacies.get(election);
  }

  /**
   * Calls the elector as its application does: in its process. An `ElectorError` is expected, and
   * any other error is a bug.
   */
  call(act: (runtime: ElectorRuntime) => unknown, delayMs = 0): void {
    const life = this.#life;
    life.process.receive(delayMs, () => {
      const { runtime } = life;
      if (runtime === undefined) return;
      life.openCalls++;
      new Promise((resolve) => resolve(act(runtime)))
        .finally(() => life.openCalls--)
        .catch((error: unknown) => this.#reportUnlessExpected(error));
    });
  }

  /** Kills its process, and starts another one after that time. */
  crash(awayMs: number): void {
    const { process } = this.#life;
    if (process.isDead) return;
    process.kill();
    if (!this.#options.isOnce) this.#around.time.after(awayMs, () => this.start());
  }

  /** Starts a process. The last one must have ended. */
  start(): void {
    this.#life = this.#begin();
  }

  #begin(): Life {
    const { onPublish, report, time } = this.#around;
    const process = new VirtualProcess(time, this.#options.clock, report);
    const gossip = new MemoryGossip(this.id, process);
    gossip.onPublish = (record) => onPublish(this.id, record);
    const life: Life = { process, gossip, runtime: undefined, guardedUntilMs: 0, openCalls: 0 };
    process.receive(1, () => {
      this.#start(life).catch((error: unknown) => {
        this.#reportUnlessExpected(error);
        this.crash(3_000);
      });
    });
    return life;
  }

  async #start(life: Life): Promise<void> {
    const { elector, id, isOnce } = this.#options;
    const { pledges } = this.#around;
    const { gossip, process } = life;
    const settings = takeSettings({ ...elector, id, insecure: true, logger: this.#logger() });
    const meter: Meter = {
      ...noMeter,
      tookOverUnplanned: () => this.unplannedCount++,
      tookOverAfterRefusal: (_, ms) => (this.refusedMs += ms),
    };
    const all = { ...settings, meter, ...(isOnce && { once: { etcdFlags: '--insecure' } }) };
    life.runtime = await startRuntime(all, gossip, this.address, {
      clock: process,
      random: this.#around.random,
      openChannel: (endpoint, _, token) => this.network.open(process, endpoint, token),
      pledgeCalls: pledges.open(this, life),
      stateDisk: this.disk.of(process),
      leaseObserver: {
        keep: (leaseId, untilMs) => {
          life.guardedUntilMs = untilMs;
          pledges.kept(life, leaseId, untilMs);
        },
        drop: () => undefined,
      },
    });
    this.onStart(life.runtime, life);
  }

  #reportUnlessExpected(error: unknown): void {
    if (!isElectorError(error)) this.#around.report(error);
  }

  #logger(): Logger {
    const { log, report } = this.#around;
    const write = (fields: Readonly<Record<string, unknown>> | string, text?: string): void => {
      if (typeof fields === 'string') return log?.(`${this.id}: ${fields}`);
      // The elector catches its own bugs, and logs them with this code.
      if (fields['code'] === 'INTERNAL')
        report(fields['err'] ?? new Error(String(fields['trouble'])));
      log?.(
        `${this.id}: ${text ?? ''}  ${shownFields.flatMap((name) => shown(fields[name])).join(' ')}`,
      );
    };
    const logger = {
      debug: () => undefined,
      info: write,
      warn: write,
      error: write,
      child: () => logger,
    };
    return logger as unknown as Logger;
  }
}

const shownFields = [
  'election',
  'version',
  'epoch',
  'due',
  'result',
  'reason',
  'trouble',
  'waitingFor',
  'hint',
  'cause',
  'remedy',
];

function shown(value: unknown): readonly string[] {
  if (value instanceof Date) return [value.toISOString()];
  return typeof value === 'string' || typeof value === 'bigint' ? [String(value)] : [];
}
