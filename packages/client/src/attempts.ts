/** What was asked on the way to a result or an error, as users get to see it. */
import { clientLimits } from './tuning.ts';

/**
 * How a question, or the work at a leader, ended.
 * - `current`, `expired`, `vacant`, `unknown`: the node's answer.
 * - `behind`: the node knows less than the client.
 * - `leading`, `not-leading`: the elector's answer; `not-leading` also that of a leader to the work.
 * - `answered`: any other answer.
 * - `untrusted`: the answer carried a record that no trusted key has signed.
 * - `unreachable`, `timeout`, `rejected`: no answer that could be used.
 * - `not-listed`: not asked, because it is neither a member nor an allowed target.
 * - `cancelled`: no longer needed, because another question was answered first.
 * - `pending`: still open when the call ended.
 * - `lost`, `busy`, `overtaken`: the connection was lost, the leader has too much to do, a newer one became known; in
 *   all of these the work may have run.
 * - `failed`: the work threw an error of its own.
 * - `done`: the work was done.
 */
export type AttemptOutcome =
  | ('current' | 'expired' | 'vacant' | 'unknown' | 'behind')
  | ('leading' | 'not-leading' | 'answered' | 'busy' | 'failed' | 'done')
  | WithoutAnswer;

type WithoutAnswer = (typeof withoutAnswer)[number];

const withoutAnswer = [
  'unreachable',
  'timeout',
  'rejected',
  'untrusted',
  'not-listed',
  'cancelled',
  'pending',
  'lost',
  'overtaken',
] as const;

/** One question to one endpoint, or one run of the work at a leader. */
export interface Attempt {
  /** `host:port` of the endpoint; where the leader is reached for work. */
  readonly endpoint: string;
  readonly what:
    | ('lookup' | 'confirm' | 'members' | 'convergence' | 'work')
    | ('status' | 'step-down' | 'pause' | 'resume' | 'raise-lineage' | 'job' | 'forget-runs')
    | ('jobs' | 'order-job');
  /** How long the attempt took, in milliseconds. */
  readonly durationMs: number;
  /** How the attempt ended. */
  readonly outcome: AttemptOutcome;
  /** The reason that the other end or the network gave, if any. */
  readonly detail?: string;
}

/** What a call did, question by question: the newest attempts, and counts of all. */
export class AttemptLog {
  readonly attempts: Attempt[] = [];
  /** Questions without an answer yet, as they would stand here now. */
  readonly open = new Set<() => Attempt>();
  readonly #onAttempt: ((attempt: Attempt) => void) | undefined;
  /** Redirects that the call followed. */
  redirects = 0;
  /** Further requests, not counting redirects. */
  retries = 0;
  /** Whether anybody answered, with good news or bad. */
  isAnswered = false;

  /** @param onAttempt Called for each attempt that is made here, and not for those that are taken over. */
  constructor(onAttempt?: (attempt: Attempt) => void) {
    this.#onAttempt = onAttempt;
  }

  add(attempt: Attempt): void {
    this.note(attempt);
    this.#onAttempt?.(attempt);
  }

  /** Takes over what a search has done that several calls share. */
  append(shared: AttemptLog): void {
    // For a call that asked before, the first question of this search is one more retry.
    if (this.attempts.length > 0) this.retries++;
    this.redirects += shared.redirects;
    this.retries += shared.retries;
    for (const attempt of shared.attempts) this.note(attempt);
    for (const pending of shared.open) this.note(pending());
  }

  /** Takes over an attempt that was made for others. */
  note(attempt: Attempt): void {
    this.isAnswered ||= !(withoutAnswer as readonly string[]).includes(attempt.outcome);
    this.attempts.push(attempt);
    if (this.attempts.length > clientLimits.attemptsKeptMax) this.attempts.shift();
  }
}
