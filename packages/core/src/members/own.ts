/**
 * What this member announces of itself. It is the only writer of its state, so it contradicts false claims in its name: a
 * suspicion by a higher incarnation, a state that it never wrote by a higher version, and its departure or a later life by
 * a higher generation.
 */
import type { Contact } from '../contact.ts';
import type { Address } from '../ids.ts';
import { limits } from '../limits.ts';
import type { Outbox } from '../outbox.ts';
import type { EngineTuning } from '../tuning.ts';
import { checkLabels, compareRecords, memberState } from './state.ts';
import type { MemberLabels, MemberRecord, MemberStatus } from './state.ts';

/** Between two announcements, however many false claims come: a liar must not keep the whole fleet busy. */
const announceEveryMs = 250;

/** That another process uses our node id is reported this often. */
const conflictEveryMs = 10_000;

export class OwnMember {
  readonly #tuning: EngineTuning;
  readonly #outbox: Outbox;
  #contact: Contact;
  readonly #facts: MemberLabels;
  #status: MemberStatus = 'up';
  #record: MemberRecord;
  #dueMs = Infinity;
  #announcedAtMs = -Infinity;
  /** What is announced next is above these. */
  #version = 1;
  #incarnation = 0;
  #hasNewState = false;
  #conflictReportedAtMs = -Infinity;

  /** @throws InvalidValueError when the facts break a bound. */
  constructor(
    contact: Contact,
    facts: Partial<MemberLabels>,
    tuning: EngineTuning,
    outbox: Outbox,
  ) {
    this.#tuning = tuning;
    this.#outbox = outbox;
    this.#contact = contact;
    this.#facts = { zone: '', build: '', metadata: {}, ...facts };
    checkLabels(this.#facts);
    this.#record = this.#compose();
  }

  get contact(): Contact {
    return this.#contact;
  }

  get status(): MemberStatus {
    return this.#status;
  }

  /** As it was announced last. */
  get record(): MemberRecord {
    return this.#record;
  }

  /** When the next announcement is due; Infinity while nothing has changed. */
  get dueMs(): number {
    return this.#dueMs;
  }

  /** The next announcement is the last one of this life. */
  leave(): void {
    this.#status = 'left';
    this.#hasNewState = true;
  }

  /** Returns the record to announce: a new version of the state, or the same one with a later incarnation. */
  announce(nowMs: number): MemberRecord {
    this.#dueMs = Infinity;
    this.#announcedAtMs = nowMs;
    if (this.#hasNewState) {
      this.#version++;
      this.#incarnation = 0;
    }
    this.#record = this.#hasNewState
      ? this.#compose()
      : { state: this.#record.state, incarnation: this.#incarnation, suspected: false };
    this.#hasNewState = false;
    return this.#record;
  }

  /** Another member sends a record of this one: an echo, or a claim that has to be contradicted. */
  receiveClaim(theirs: MemberRecord, nowMs: number): void {
    const { contact, version, status, hash } = theirs.state;
    if (compareRecords(theirs, this.#record) <= 0) return;
    // A later life has begun already, and is announced soon.
    if (contact.generation < this.#contact.generation) return;
    if (this.#tuning.brokenRule === 'never-refute') return;
    const isLaterLife = contact.generation > this.#contact.generation;
    if (isLaterLife || (status === 'left' && this.#status !== 'left')) {
      this.nodeIdTaken(contact, 'heard', nowMs);
    } else if (hash === this.#record.state.hash) {
      this.#incarnation = Math.max(this.#incarnation, theirs.incarnation + 1);
      if (this.#incarnation > limits.incarnationMax) this.#hasNewState = true;
      this.#announceSoon(nowMs);
    } else if (version >= limits.stateVersionMax) {
      this.#beginLifeAfter(contact.generation, nowMs);
    } else {
      this.#version = Math.max(this.#version, version);
      this.#announceNewState(nowMs);
    }
  }

  /** This member has another address. That is a later life, before which links to the old address give way. */
  move(address: Address, nowMs: number): void {
    if (address === this.#contact.address) return;
    this.#contact = { ...this.#contact, address };
    this.#beginLifeAfter(this.#contact.generation, nowMs);
  }

  /**
   * Another process uses our node id, or has used it. If its generation is as high as ours or higher, we begin a later one.
   * Generations come from the clock, so a former life has a higher one after the clock was set back. A process is known to
   * run only if it has greeted us, or has outbid this very life.
   */
  nodeIdTaken(theirs: Contact, how: 'greeted' | 'heard', nowMs: number): void {
    const isRunning = how === 'greeted' || theirs.generation === this.#contact.generation + 1;
    const isTwin = isRunning && theirs.address !== this.#contact.address;
    if (isTwin && nowMs - this.#conflictReportedAtMs >= conflictEveryMs) {
      this.#conflictReportedAtMs = nowMs;
      this.#outbox.emit({ kind: 'identity-conflict', ours: this.#contact, theirs });
    }
    if (theirs.generation >= this.#contact.generation) {
      this.#beginLifeAfter(theirs.generation, nowMs);
    }
  }

  #beginLifeAfter(generation: number, nowMs: number): void {
    if (generation >= Number.MAX_SAFE_INTEGER) return; // there is nothing higher
    this.#contact = { ...this.#contact, generation: generation + 1 };
    this.#version = 0;
    this.#announceNewState(nowMs);
  }

  #announceNewState(nowMs: number): void {
    this.#hasNewState = true;
    this.#announceSoon(nowMs);
  }

  #announceSoon(nowMs: number): void {
    this.#dueMs = Math.min(this.#dueMs, Math.max(nowMs, this.#announcedAtMs + announceEveryMs));
  }

  #compose(): MemberRecord {
    const state = memberState({
      contact: this.#contact,
      version: this.#version,
      status: this.#status,
      facts: this.#facts,
    });
    return { state, incarnation: 0, suspected: false };
  }
}
