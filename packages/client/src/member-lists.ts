/**
 * Fetches samples of the members. A sample gives the client further endpoints, so that it keeps
 * working after its seeds are gone. It also tells the client which addresses it may be redirected
 * to. Older members and custom transports answer with all members, which works too.
 */
import type { Address } from '@herald/core';
import type { MemberInfo } from '@herald/wire';
import { AttemptLog } from './attempts.ts';
import type { Clock } from './clock.ts';
import type { EndpointPool } from './endpoints.ts';
import type { ClientHooks } from './hooks.ts';
import type { Pace } from './pace.ts';
import { ask } from './question.ts';
import type { Targets } from './targets.ts';
import type { MemberSample, OwnTransport } from './transport.ts';
import { clientLimits, endpointTuning as tuning } from './tuning.ts';
import type { Delays } from './tuning.ts';

/** The parts of the client that `MemberLists` uses and updates. */
export interface ListParts {
  readonly clock: Clock;
  readonly delays: Delays;
  readonly pace: Pace;
  readonly transport: OwnTransport;
  readonly endpoints: EndpointPool;
  readonly targets: Targets;
  readonly hooks: ClientHooks;
  /** Aborts when the client is closed. */
  readonly closing: AbortSignal;
}

/**
 * How many members are asked in turn to confirm an address. One is not enough, because it may not
 * have heard of the address.
 */
const checkersMax = 3;

export class MemberLists {
  readonly #parts: ListParts;
  #sampling: Promise<void> | undefined;
  #sampled = { from: '', atMs: -Infinity, lastsMs: 0 };
  #checking: Promise<void> | undefined;
  #checkAllowedAtMs = -Infinity;
  /**
   * The log of the requests that have failed to confirm an address, since the last one that
   * succeeded.
   */
  #failedChecks: AttemptLog;

  constructor(parts: ListParts) {
    this.#parts = parts;
    this.#failedChecks = new AttemptLog(parts.hooks.onAttempt);
  }

  /**
   * P13.4: asks the watched member (the home) for a sample of the members, if the home has changed
   * or the last sample is old.
   */
  refreshIfDue(): void {
    const { clock, closing, endpoints } = this.#parts;
    const nowMs = clock.nowMs();
    const endpoint = endpoints.standing.find((each) => endpoints.isConnected(each));
    if (endpoint === undefined || this.#sampling !== undefined || closing.aborted) return;
    const { atMs, from, lastsMs } = this.#sampled;
    if (nowMs - atMs < (from === endpoint ? lastsMs : tuning.sampleAgainMs)) return;
    this.#sampling = this.#learnFrom(endpoint).finally(() => {
      this.#sampling = undefined;
    });
  }

  /**
   * Whether the client may contact `address`, which it got from `namedBy`. If the address is not in
   * the sample, a second member must confirm that the address belongs to a member. `namedBy` itself
   * is asked only if no other member is available.
   */
  async mayAsk(address: Address, namedBy: string): Promise<boolean> {
    const { clock, closing, targets } = this.#parts;
    while (!targets.mayAsk(address)) {
      if (closing.aborted || clock.nowMs() < this.#checkAllowedAtMs) return false;
      this.#checking ??= this.#check(address, namedBy).finally(() => {
        this.#checking = undefined;
      });
      await this.#checking;
    }
    return true;
  }

  /** Waits for open requests to end after the closing signal has aborted them. */
  async settled(): Promise<void> {
    await Promise.all([this.#sampling, this.#checking]);
  }

  async #learnFrom(endpoint: Address): Promise<void> {
    const { clock, endpoints, hooks, pace, targets } = this.#parts;
    const sample = { sampleSize: clientLimits.learntEndpointsMax };
    const log = new AttemptLog(hooks.onAttempt);
    const members = await this.#ask(endpoint, sample, log, pace.openTimeoutMs);
    const lastsMs = members === undefined ? tuning.ejectCapMs : tuning.upkeepMs;
    this.#sampled = { from: endpoint, atMs: clock.nowMs(), lastsMs };
    if (members === undefined) return;
    targets.setMembers(members.map(({ contact }) => contact.address));
    const reachable = members.filter(({ facts }) => facts?.reachability !== 'unreachable');
    // A seed can be another name of the member that answers.
    const own = members.filter(({ self }) => self).slice(0, 1);
    endpoints.learn([
      ...reachable.map(({ contact }) => contact),
      ...own
        .filter(({ contact }) => contact.address !== endpoint)
        .map(({ contact }) => ({ address: endpoint, role: contact.role })),
    ]);
  }

  async #check(address: Address, namedBy: string): Promise<void> {
    const { clock, endpoints, hooks, pace, targets } = this.#parts;
    const log = this.#failedChecks;
    const askedLately = log.attempts.slice(1 - checkersMax).map(({ endpoint }) => endpoint);
    const endpoint =
      endpoints.pick(clock.nowMs(), new Set([namedBy, ...askedLately])) ??
      endpoints.pick(clock.nowMs(), undefined, namedBy);
    const sample = { sampleSize: 1, addresses: [address] };
    const members =
      endpoint && (await this.#ask(endpoint, sample, log, pace.attemptTimeoutMs(log)));
    if (members?.some(({ contact }) => contact.address === address) === true) {
      targets.addMember(address);
      this.#failedChecks = new AttemptLog(hooks.onAttempt);
    } else if (members !== undefined || !endpoint || log.attempts.length >= checkersMax) {
      this.#checkAllowedAtMs = clock.nowMs() + tuning.checkAgainMs;
    }
  }

  /** @returns `undefined` if `endpoint` did not answer. */
  async #ask(
    endpoint: Address,
    sample: MemberSample,
    log: AttemptLog,
    timeoutMs: number,
  ): Promise<readonly MemberInfo[] | undefined> {
    const { clock, closing, endpoints, transport } = this.#parts;
    const end = await ask({
      clock,
      endpoint,
      what: 'members',
      timeoutMs,
      signal: closing,
      log,
      ask: (call) => transport.members(endpoint, call, sample),
    });
    if (end.kind === 'answered') {
      endpoints.answered(endpoint, end.roundTripMs);
      return end.answer.members;
    }
    if (!closing.aborted) endpoints.failed(endpoint, clock.nowMs(), end.error.retryAfterMs);
    return undefined;
  }
}
