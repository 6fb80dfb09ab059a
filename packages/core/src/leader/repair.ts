/**
 * Repairs what the tree missed: two members tell each other which versions they hold, and send what the other one lacks.
 * When they do so is decided in `links/rounds.ts`, and by records that are about to expire.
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
   * These records have missed a renewal: every link is asked, once. A neighbour that lacks the renewal too sends it when it
   * has it. So it arrives in time over any path that stands, whichever links are dead without our knowing.
   */
  askAll(missed: readonly ElectionName[]): void {
    if (missed.length === 0) return;
    const names = this.#plane.records.elections().sort();
    const isMissed = new Set(missed);
    const first = names.findIndex((name) => isMissed.has(name));
    const last = names.findLastIndex((name) => isMissed.has(name));
    for (const link of this.#plane.peers.keys()) {
      this.#sendPages(link, names.slice(first, last + 1), names[first - 1], names[last]);
    }
  }

  /** Tells the other end all our versions. */
  sendDigest(link: LinkId): void {
    this.#sendPages(link, this.#plane.records.elections().sort(), undefined, undefined);
  }

  /** @param names All that are held after `from` and up to `end`, in order. */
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

  /** Pushes what we hold newer, and requests what they hold newer. */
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
      peer.known.delete(election); // what we sent is lost
      this.#plane.push([peer], election, 'repair', nowMs);
    }
    const wanted: ElectionName[] = [];
    for (const [election, version] of theirs) {
      const held = this.#plane.held(election);
      if (held === undefined) {
        if (!this.#plane.records.isFull) wanted.push(election); // what would not be kept is not requested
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

/** Only the very next renewal can be on its way along the tree. A member that is further behind has lost its branch. */
function isNextRenewal(version: Version, before: Version | undefined): boolean {
  return (
    before !== undefined && isSameChange(version, before) && version.renewal === before.renewal + 1
  );
}

/** Whether the tree should have brought the next renewal by now. A vacancy has none to wait for. */
function isOverdue(held: HeldRecord, nowMs: number): boolean {
  const { record } = held.sealed;
  return record.kind !== 'leader' || ageMs(held, nowMs) >= record.validityMs / 3 + treeGraceMs;
}
