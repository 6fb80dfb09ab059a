/** The log of a call's requests, which users see in its result or its error. */
import { clientLimits } from './tuning.ts';

/**
 * How a request, or the work at a leader, ended.
 * - `current`, `expired`, `vacant`, `unknown`: the node's answer.
 * - `behind`: the node has an older record than the client.
 * - `leading`, `not-leading`: the elector's answer. `not-leading` is also used if a service refused the work because it
 *   does not lead.
 * - `answered`: any other answer.
 * - `untrusted`: the answer carried a record that no trusted key has signed.
 * - `unreachable`, `timeout`, `rejected`: there was no usable answer.
 * - `not-listed`: a redirect was not followed, because its target is neither a member nor an allowed target.
 * - `cancelled`: the request was no longer needed, because another one was answered first.
 * - `pending`: the request was still open when the call ended.
 * - `lost`: the connection was lost. The work may have run.
 * - `busy`: the leader is overloaded. The work may have run.
 * - `overtaken`: the leader was replaced during the work. The work may have run.
 * - `failed`: the work threw an error of its own.
 * - `done`: the work succeeded.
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

/** One request to one endpoint, or one run of the work at a leader. */
export interface Attempt {
  /** `host:port` of the endpoint. For work, it is the address of the leader's service. */
  readonly endpoint: string;
  /** The kind of request. `work` is a run of the callback passed to `withLeader`. */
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

export function isAnswer({ outcome }: Attempt): boolean {
  return !(withoutAnswer as readonly string[]).includes(outcome);
}

export class AttemptLog {
  readonly attempts: Attempt[] = [];
  /**
   * Requests that have no answer yet. Each entry is a function that returns the current state of
   * one request.
   */
  readonly open = new Set<() => Attempt>();
  readonly #onAttempt: ((attempt: Attempt) => void) | undefined;
  /** Redirects that the call followed. */
  redirects = 0;
  /** Requests after the first one, not counting redirects. */
  retries = 0;
  /** Whether any endpoint answered, even if it had no leader to name. */
  isAnswered = false;

  /** @param onAttempt Called for attempts passed to `add`, but not for those copied from another log. */
  constructor(onAttempt?: (attempt: Attempt) => void) {
    this.#onAttempt = onAttempt;
  }

  add(attempt: Attempt): void {
    this.note(attempt);
    this.#onAttempt?.(attempt);
  }

  /** Records an attempt without calling `onAttempt`, for example one that several calls share. */
  note(attempt: Attempt): void {
    this.isAnswered ||= isAnswer(attempt);
    this.attempts.push(attempt);
    if (this.attempts.length > clientLimits.attemptsKeptMax) this.attempts.shift();
  }
}
