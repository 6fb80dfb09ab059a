/**
 * An elector with the option. It takes long leases (`long-lease.ts`), and from the first one on it also backs others
 * (`backer.ts`).
 *
 * Rule P15.13: Behind `etcd grpc-proxy` the option is ignored, because the proxy delays overlapping renewals by a third
 * of the long lease.
 */
import type { PledgeRequest } from '@herald/wire';
import type { LongLeases, LoopContext, Mark } from '../campaign/context.ts';
import type { ControlLoop } from '../campaign/control-loop.ts';
import { formatLeaseId } from '../etcd/etcd.ts';
import { Backer } from './backer.ts';
import { formatList, keysOf } from './keys.ts';
import { BackedLease } from './long-lease.ts';
import type { PledgeCalls } from './pledge-calls.ts';

interface SurvivalParts {
  readonly context: LoopContext;
  readonly calls: PledgeCalls;
  readonly longLeaseSeconds: number;
  readonly loop: () => Pick<ControlLoop, 'campaigns' | 'closing'>;
}

export class Survival implements LongLeases {
  readonly #parts: SurvivalParts;
  #backer: Backer | undefined;

  constructor(parts: SurvivalParts) {
    this.#parts = parts;
  }

  async grant(mark: Mark, isProxy: boolean): Promise<BackedLease | undefined> {
    const { calls, context, longLeaseSeconds, loop } = this.#parts;
    const { clock, clusterPath, conditions, etcd, ttlSeconds } = context;
    const text = 'it cannot lead through an outage, because it reaches etcd through grpc-proxy';
    if (isProxy) return void conditions.set('SURVIVAL_IGNORED', { text });
    conditions.clear('SURVIVAL_IGNORED');
    const sentAtMs = clock.nowMs();
    const [pulse, long] = await Promise.all([etcd.grant(ttlSeconds), etcd.grant(longLeaseSeconds)]);
    const { campaigns, closing } = loop();
    // The first long lease names this process, because etcd grants its id to nobody else.
    const backer = (this.#backer ??= new Backer(
      formatLeaseId(long.leaseId),
      campaigns,
      context,
      closing,
    ));
    const keys = keysOf(clusterPath, long.leaseId);
    const created = [
      { key: keys.pulse, value: '', leaseId: pulse.leaseId },
      { key: keys.list, value: formatList(backer.process, []), leaseId: long.leaseId },
    ].map((key) => ({ do: 'create', key }) as const);
    await etcd.edit(created, mark);
    backer.look();
    return new BackedLease({ long, pulse }, sentAtMs, { backer, calls, campaigns, context });
  }

  look(): void {
    this.#backer?.look();
  }

  pledge(request: PledgeRequest): boolean {
    return this.#backer?.pledge(request) ?? false;
  }
}
