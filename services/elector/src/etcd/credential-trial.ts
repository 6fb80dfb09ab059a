/**
 * Tries replaced credentials for etcd. The open connection and its token outlive the old ones, so a refusal would
 * otherwise show only when that connection ends, which an outage does to all electors at once.
 *
 * Rule P10.10: Replaced certificates or passwords are tried on a connection of their own, with one read, until etcd accepts
 * them. A refusal is a condition, and an outage is none.
 */
import { isDeepStrictEqual } from 'node:util';
import { Backoff } from '@herald/core';
import { connectionFailureOf, type Conditions } from '@herald/wire';
import { oneLineMessage, isElectorError } from '../errors.ts';
import type { EtcdTls } from './channel.ts';
import { Etcd } from './etcd.ts';
import type { EtcdSessionOptions } from './session.ts';
import type { EtcdUser } from './sign-in.ts';
import type { Clock } from '../time/clock.ts';

/** A sign-in costs etcd up to 100 ms of CPU, and an operator waits for the verdict. */
const retry = { baseMs: 2_000, capMs: 15_000 };

export interface EtcdCredentials {
  readonly tls: EtcdTls | undefined;
  readonly user: EtcdUser | undefined;
}

interface TrialOptions extends Pick<EtcdSessionOptions, 'endpoints' | 'openChannel'> {
  /** The newest that are known. It must not call a program's function. */
  readonly latest: () => EtcdCredentials;
  /** A key that every elector may read. */
  readonly markKey: string;
  readonly conditions: Pick<Conditions, 'clear' | 'set'>;
  readonly clock: Clock;
  readonly random: () => number;
  readonly closing: AbortSignal;
}

export class CredentialTrial {
  readonly #options: TrialOptions;
  readonly #backoff: Backoff;
  #accepted: EtcdCredentials;
  #tried: { readonly credentials: EtcdCredentials; againAtMs: number } | undefined;
  #isTrying = false;

  /** The latest credentials are those with which the elector has started. */
  constructor(options: TrialOptions) {
    this.#options = options;
    this.#backoff = new Backoff({ ...retry, random: options.random });
    this.#accepted = options.latest();
  }

  /** Call this regularly. It never rejects. */
  async check(): Promise<void> {
    const { clock, closing, latest } = this.#options;
    if (this.#isTrying || closing.aborted) return;
    const credentials = latest();
    if (isDeepStrictEqual(credentials, this.#tried?.credentials ?? this.#accepted)) {
      if (clock.nowMs() < (this.#tried?.againAtMs ?? Infinity)) return;
    } else this.#backoff.reset();
    this.#isTrying = true;
    const isAccepted = await this.#try(credentials);
    this.#isTrying = false;
    if (isAccepted) this.#accepted = credentials;
    const againAtMs = clock.nowMs() + this.#backoff.nextMs();
    this.#tried = isAccepted ? undefined : { credentials, againAtMs };
  }

  /** The first endpoint that gives a verdict decides. Without one, the last verdict stands. */
  async #try(credentials: EtcdCredentials): Promise<boolean> {
    const { conditions, endpoints } = this.#options;
    for (const endpoint of endpoints) {
      const error = await this.#read(endpoint, credentials);
      if (error === undefined) {
        conditions.clear('ETCD_CREDENTIALS_REFUSED');
        return true;
      }
      if (!(await this.#isRefusal(error, endpoint, credentials))) continue;
      const text = `its new credentials for etcd do not work, so it could not connect again: ${oneLineMessage(error)}`;
      conditions.set('ETCD_CREDENTIALS_REFUSED', { text });
      return false;
    }
    return false;
  }

  /**
   * A server that refuses a certificate may just end the connection, as a balancer without a member does, and a new CA fails
   * like a member with a wrong certificate. The former credentials tell them apart, if the new ones fail both before and after them.
   */
  async #isRefusal(error: Error, endpoint: string, tried: EtcdCredentials): Promise<boolean> {
    if (
      isElectorError(error, 'ETCD_REFUSED') ||
      connectionFailureOf(error) === 'certificate-refused'
    )
      return true;
    if (!isElectorError(error, 'ETCD_UNREACHABLE')) return false;
    if (isDeepStrictEqual(tried.tls, this.#accepted.tls)) return false;
    const control = await this.#read(endpoint, { ...tried, tls: this.#accepted.tls });
    return control === undefined && (await this.#read(endpoint, tried)) !== undefined;
  }

  /** @returns why the read has failed */
  async #read(endpoint: string, { tls, user }: EtcdCredentials): Promise<Error | undefined> {
    const { clock, closing, markKey, openChannel, random } = this.#options;
    const access = { ...(tls && { tls: () => tls }), ...(user && { user: () => user }) };
    using etcd = new Etcd({ endpoints: [endpoint], access, clock, openChannel, random });
    const close = (): void => etcd[Symbol.dispose]();
    closing.addEventListener('abort', close);
    try {
      closing.throwIfAborted();
      await etcd.readLineage(markKey);
      return undefined;
    } catch (error) {
      return error instanceof Error ? error : new Error(String(error));
    } finally {
      closing.removeEventListener('abort', close);
    }
  }
}
