/**
 * Recovers records that the broadcast tree failed to deliver. Two members tell each other which versions they hold, and
 * each sends what the other lacks. A repair starts with a round (`links/rounds.ts`), or when a record is about to
 * expire.
 *
 * Rule P3.5: A member's record does not expire if, throughout the last lease, the member had a path to the living
 * leader that lost no message and ran through no member that was paused or far behind. A repair only fetches a renewal
 * sooner, and never extends the time for which a record is valid. So in an overload, if over 60 % of a renewal's
 * validity seems to have passed when it arrives, it can expire before the next one comes.
 *
 * Rule P14.5: Late renewals do not multiply the traffic. A member that is itself far behind asks only one link per
 * round for them, and a digest never makes a peer repeat a renewal.
 */
import type { Outbox } from '../outbox.ts';
import type { DigestEntry, DigestFrame, WantFrame } from '../frames.ts';
import type { ElectionName, LinkId } from '../ids.ts';
import { limits } from '../limits.ts';
import { isNewer, isSameChange } from '../version.ts';
import type { Version } from '../version.ts';
import type { LeaderPlane } from './leader-plane.ts';
import { ageMs } from './record.ts';
import type { HeldRecord } from './record.ts';
import { treeGraceMs } from './tree.ts';

export class LeaderRepair {
  readonly #outbox: Outbox;
  readonly #plane: LeaderPlane;

  constructor(outbox: Outbox, plane: LeaderPlane) {
    this.#outbox = outbox;
    this.#plane = plane;
  }

  /**
   * Asks every link once for the renewals that these records have missed. A neighbour that also
   * lacks a renewal forwards it as soon as it arrives. So the renewal arrives in time over any
   * working path, even if some links are dead without our knowing.
   *
   * P14.5: a member that is far behind with its own inputs does not ask. Its renewals are probably
   * waiting in its sockets, and every link would add another copy. Its rounds still repair a loss.
   */
  askAll(missed: readonly ElectionName[], ownLatenessMs: number): void {
    if (missed.length === 0 || ownLatenessMs > treeGraceMs) return;
    const names = this.#plane.records.elections().sort();
    const isMissed = new Set(missed);
    const first = names.findIndex((name) => isMissed.has(name));
    const last = names.findLastIndex((name) => isMissed.has(name));
    for (const link of this.#plane.peers.keys()) {
      this.#sendPages(link, names.slice(first, last + 1), names[first - 1], names[last]);
    }
  }

  /** Sends the versions of all held records to the peer. */
  sendDigest(link: LinkId): void {
    this.#sendPages(link, this.#plane.records.elections().sort(), undefined, undefined);
  }

  /** @param names The held elections after `from` and up to `end`, sorted. */
  #sendPages(
    link: LinkId,
    names: ElectionName[],
    from: ElectionName | undefined,
    end: ElectionName | undefined,
  ): void {
    let after = from;
    do {
      const page = names.splice(0, limits.electionsPerFrameMax);
      const upTo = names.length > 0 ? page.at(-1) : end;
      const entries = page.map((election): DigestEntry => {
        const { held } = this.#plane.records.require(election);
        return { election, version: held.sealed.record.version };
      });
      this.#outbox.send(link, { kind: 'digest', after, upTo, entries });
      after = upTo;
    } while (names.length > 0);
  }

  /** Pushes the records that are newer here, and requests those that are newer at the peer. */
  receiveDigest(link: LinkId, frame: DigestFrame, nowMs: number): void {
    const peer = this.#plane.peers.get(link);
    if (peer === undefined) return;
    const theirs = new Map(frame.entries.map((entry) => [entry.election, entry.version]));
    for (const [election, { held }] of this.#plane.records.entries()) {
      if (!isInPage(election, frame)) continue;
      const { version } = held.sealed.record;
      const their = theirs.get(election);
      if (!isNewer(version, their)) {
        if (held.sealed.record.kind === 'leader' && isOverdue(held, nowMs))
          peer.awaited.add(election);
        continue;
      }
      if (isNextRenewal(version, their) && ageMs(held, nowMs) < treeGraceMs) continue;
      // P14.5: a change is sent again, in case our earlier push was lost. A renewal is not, because
      // the digest has more likely crossed that push, and the next renewal makes up for a loss.
      if (their === undefined || !isSameChange(version, their)) peer.known.delete(election);
      this.#plane.push([peer], election, 'repair', nowMs);
    }
    const wanted: ElectionName[] = [];
    for (const [election, version] of theirs) {
      const held = this.#plane.held(election);
      if (held === undefined) {
        if (!this.#plane.records.isFull) wanted.push(election); // there would be no room for it
        continue;
      }
      if (isNewer(version, peer.known.get(election))) peer.known.set(election, version);
      if (!isNewer(version, held.sealed.record.version)) continue;
      const isOnItsWay =
        isNextRenewal(version, held.sealed.record.version) && !isOverdue(held, nowMs);
      if (!isOnItsWay) wanted.push(election);
    }
    for (let start = 0; start < wanted.length; start += limits.electionsPerFrameMax) {
      const elections = wanted.slice(start, start + limits.electionsPerFrameMax);
      this.#outbox.send(link, { kind: 'want', elections });
    }
  }

  receiveWant(link: LinkId, frame: WantFrame, nowMs: number): void {
    const peer = this.#plane.peers.get(link);
    if (peer === undefined) return;
    for (const election of new Set(frame.elections)) {
      peer.known.delete(election);
      if (this.#plane.held(election) === undefined) continue;
      this.#plane.push([peer], election, 'repair', nowMs);
    }
  }
}

function isInPage(election: ElectionName, { after, upTo }: DigestFrame): boolean {
  return (after === undefined || election > after) && (upTo === undefined || election <= upTo);
}

/**
 * Whether `version` is the renewal right after `before`. Only that renewal can still be in transit
 * along the broadcast tree. So a member that is further behind must have lost its link to the tree.
 */
function isNextRenewal(version: Version, before: Version | undefined): boolean {
  return (
    before !== undefined && isSameChange(version, before) && version.renewal === before.renewal + 1
  );
}

/**
 * Whether the broadcast tree should have delivered the next renewal by now. Always true for a
 * record without a leader, which is never renewed.
 */
function isOverdue(held: HeldRecord, nowMs: number): boolean {
  const { record } = held.sealed;
  return record.kind !== 'leader' || ageMs(held, nowMs) >= record.validityMs / 3 + treeGraceMs;
}
