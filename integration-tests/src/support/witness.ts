/**
 * Who sees all that happens during a fault, and judges it: what each elector saw of its own leadership, what
 * every node and every loop of the client was told, and what became of each write that was
 * acknowledged. Decides nothing about faults.
 */
import { compareTokens } from '@herald/elector';
import type { FencingToken } from '@herald/elector';
import { monotonicNowMs } from '@herald/program/clock';
import type { EtcdClient } from '../fixtures/etcd-client.ts';
import { ledgerPrefix, parseWriter } from '../fixtures/protocol.ts';
import type {
  AcknowledgedWrite,
  FailedCall,
  Report,
  SeenLeadership,
  VerifiedLeader,
} from '../fixtures/protocol.ts';
import { ForwardOnly } from './forward-only.ts';
import { Overlaps } from './overlaps.ts';
import { findBrokenLeaderships } from './leaderships.ts';
import type { Excuse } from './leaderships.ts';
import { findBrokenWrites } from './ledger-check.ts';
import type { LedgerEntry } from './ledger-check.ts';

/**
 * How long after its deadline a call may be seen to end. The deadline is kept by a timer, which on two
 * busy cores comes late together with everything else; what does not end is what this finds.
 */
const latenessMsMax = 20_000;
/** What a client may say while nobody can be believed to lead, or while whoever leads is not reached. */
const expectedCodes: ReadonlySet<FailedCall['code']> = new Set<FailedCall['code']>([
  'NO_LEADER',
  'EXPIRED',
  'NOT_LEADER',
  'UNREACHABLE',
  'DEADLINE_EXCEEDED',
  // What an ordinary stub is told.
  'UNAVAILABLE',
]);
/** Of the ledger in one read: some ten minutes of writing, and less than gRPC takes in one message. */
const entriesMax = 20_000;

export interface Verdict {
  /** Every promise that did not hold, in words; nothing if all did. */
  readonly broken: readonly string[];
  readonly writes: number;
  /** Written under an epoch that had been succeeded in the ledger by then. */
  readonly writesOvertaken: number;
  /** The longest time without an acknowledged write. */
  readonly longestGapMs: number;
  /** The longest time that a leader led on whose lease etcd had given away. */
  readonly overlapMs: number;
  /** Calls that failed, by the error's code. */
  readonly errors: Readonly<Record<string, number>>;
}

export class Witness {
  readonly #judge = new ForwardOnly();
  readonly #overlaps = new Overlaps();
  readonly #etcd: EtcdClient;
  readonly #ledger: string;
  #writes: AcknowledgedWrite[] = [];
  #verified: VerifiedLeader[] = [];
  #failures: FailedCall[] = [];
  #lastWriteMs = monotonicNowMs();
  #longestGapMs = 0;
  /** What earlier rows were blamed for already. */
  #judged = { leaderships: 0, versions: 0, latest: { lineage: 0, epoch: 0n } as FencingToken };
  /** What was asked for before is in the ledger no more. */
  #ledgerBeganMs = 0;

  /** @param etcd Asks again until it is answered. */
  constructor(etcd: EtcdClient, prefix: string) {
    this.#etcd = etcd;
    this.#ledger = ledgerPrefix(prefix);
  }

  /**
   * @param who Has one memory: a process that starts anew knows nothing, and is somebody else.
   * @param memberId Stays the same when it does.
   */
  receive(who: string, report: Report, memberId = who): void {
    switch (report.kind) {
      case 'applied':
        this.#judge.note(who, report.record);
        this.#overlaps.addUpdate(memberId, report);
        return;
      case 'answer':
        if (report.answer.record !== undefined)
          this.#judge.note(`${report.answer.reader} of ${who}`, report.answer.record);
        return;
      case 'wrote':
        if (report.write.askedMs >= this.#ledgerBeganMs) this.#writes.push(report.write);
        this.#recordGap(report.write.answeredMs);
        this.#lastWriteMs = report.write.answeredMs;
        return;
      case 'verified':
        this.#verified.push(report.verified);
        return;
      case 'failed':
        this.#failures.push(report.failure);
        return;
      default:
        return;
    }
  }

  /** What broke P1 or P2 since the start. @param leaderships all that there ever were */
  broken(leaderships: readonly SeenLeadership[]): readonly string[] {
    return [...findBrokenLeaderships(leaderships), ...this.#judge.broken];
  }

  /** Since the row began. */
  get failures(): readonly FailedCall[] {
    return this.#failures;
  }

  /** Acknowledged since the row began. */
  get writes(): number {
    return this.#writes.length;
  }

  /**
   * A write that was asked for after that moment, and acknowledged under that epoch or a later one.
   *
   * @param way How it went: by `withLeader` or by a stub. Default: any.
   */
  hasWrittenSince(sinceMs: number, leader: FencingToken, way?: 'write' | 'stub'): boolean {
    return this.#writes.some((write) => {
      const isMeant = way === undefined || write.id.includes(`-${way}-`);
      return isMeant && write.askedMs >= sinceMs && compareTokens(write, leader) >= 0;
    });
  }

  /**
   * A row begins: what was before is not its doing.
   *
   * @param etcdErrs Whether etcd may give away leases that were renewed.
   */
  begin({ etcdErrs = false } = {}): void {
    this.#overlaps.begin(etcdErrs);
    this.ledgerWasReplaced();
    this.#verified = [];
    this.#failures = [];
    this.#longestGapMs = 0;
    this.#lastWriteMs = monotonicNowMs();
  }

  /** What was written by now is gone, and nobody can help it: the ledger is another one. */
  ledgerWasReplaced(): void {
    this.#writes = [];
    this.#ledgerBeganMs = monotonicNowMs();
  }

  /** @param leaderships all that there ever were */
  async verdict(leaderships: readonly SeenLeadership[]): Promise<Verdict> {
    const writes = [...this.#writes];
    const { isExcused } = this.#overlaps;
    const dual = findBrokenLeaderships(leaderships, isExcused).slice(this.#judged.leaderships);
    const backwards = this.#judge.broken.slice(this.#judged.versions);
    const { lost, overtaken, latest } = findBrokenWrites(
      writes,
      await this.#takeLedger(),
      this.#judged.latest,
    );
    this.#recordGap(monotonicNowMs());
    this.#judged = {
      leaderships: this.#judged.leaderships + dual.length,
      versions: this.#judged.versions + backwards.length,
      latest,
    };
    return {
      broken: [
        ...[...dual, ...backwards, ...lost, ...overtaken],
        ...describeBad(this.#failures),
        ...findFalselyVerified(this.#verified, leaderships, isExcused),
      ],
      writes: writes.length,
      writesOvertaken: overtaken.length,
      longestGapMs: Math.round(this.#longestGapMs),
      overlapMs: this.#overlaps.longestMs,
      errors: countBy(this.#failures.map(({ code }) => code)),
    };
  }

  #recordGap(untilMs: number): void {
    this.#longestGapMs = Math.max(this.#longestGapMs, untilMs - this.#lastWriteMs);
  }

  /** All entries, which are removed: the next row begins with an empty ledger. */
  async #takeLedger(): Promise<readonly LedgerEntry[]> {
    const { kvs, more } = await this.#etcd((etcd) =>
      etcd.getAll().prefix(this.#ledger).limit(entriesMax).exec(),
    );
    if (more) throw new Error(`the ledger has more than ${entriesMax} entries`);
    await this.#etcd((etcd) => etcd.delete().prefix(this.#ledger).exec());
    return kvs.map(({ key, value, mod_revision }) => ({
      id: key.toString().slice(this.#ledger.length),
      ...parseWriter(value.toString()),
      revision: BigInt(mod_revision),
    }));
  }
}

function describeBad(failures: readonly FailedCall[]): string[] {
  const bad = failures.filter(
    ({ code, lateMs }) => !expectedCodes.has(code) || lateMs > latenessMsMax,
  );
  return bad.map(
    ({ kind, code, message, lateMs }) =>
      `P5: a call (${kind}) ended ${Math.round(lateMs)} ms after its deadline with ${code}: ${message}`,
  );
}

/** Whoever was confirmed as the leader had no successor yet when the question was asked. */
function findFalselyVerified(
  answers: readonly VerifiedLeader[],
  leaderships: readonly SeenLeadership[],
  isExcused: Excuse,
): string[] {
  return answers.flatMap((answer) => {
    // The one that it confirms, if that went on.
    const own = leaderships.find(
      (led) =>
        led.election === answer.election &&
        compareTokens(led, answer) === 0 &&
        led.lastMs >= answer.askedMs,
    );
    const successor = leaderships.find(
      (led) =>
        led.election === answer.election &&
        compareTokens(led, answer) > 0 &&
        led.firstMs < answer.askedMs &&
        !(own !== undefined && isExcused(own, led)),
    );
    if (successor === undefined) return [];
    const [was, is] = [answer, successor].map(({ epoch }) => `epoch ${epoch}`);
    return [`P5: ${answer.leaderId} was confirmed under ${was}, while ${is} had begun`];
  });
}

function countBy(codes: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const code of codes.toSorted()) counts[code] = (counts[code] ?? 0) + 1;
  return counts;
}
