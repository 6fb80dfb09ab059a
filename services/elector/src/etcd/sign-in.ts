/**
 * Decides when etcd is asked for a token, by which it knows its users. Each costs etcd a comparison by bcrypt, 50 to
 * 100 ms of its CPU. So a token outlives the connection that it was fetched on, and a user whom etcd has refused is
 * shown to it again only now and then, unless name or password were replaced.
 *
 * etcd can switch authentication on and off at any time. While it is off it gives no tokens, and some releases (3.4.23)
 * refuse a call that still shows one.
 */
import { isDeepStrictEqual } from 'node:util';
import { Backoff } from '@herald/core';
import type { Random } from '@herald/core';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import { refusalKindOf } from './etcd-errors.ts';

export interface EtcdUser {
  readonly username: string;
  readonly password: string;
}

export interface SignInOptions {
  /** Asked before each attempt, so that what was replaced counts. */
  readonly user: () => EtcdUser;
  readonly clock: Clock;
  readonly random: Random;
  /** Called when etcd has authentication switched off. */
  readonly onUnneeded?: (() => void) | undefined;
}

export class SignIn {
  readonly #options: SignInOptions;
  readonly #backoff: Backoff;
  /** Undefined before the first, and when etcd has refused the last; empty while etcd wants none. */
  #token: string | undefined;
  /** Who signed in last. */
  #user: EtcdUser | undefined;
  /** Whether a call was answered since then. */
  #isProven = false;
  #refused: { readonly error: unknown; readonly untilMs: number } | undefined;

  constructor(options: SignInOptions) {
    this.#options = options;
    this.#backoff = new Backoff({ ...pace.signInBackoff, random: options.random });
  }

  /** What calls show etcd; empty where it wants none. */
  get token(): string {
    return this.#token ?? '';
  }

  /**
   * Fetches a token, unless there is one.
   *
   * @throws what `authenticate` throws; for some time again, without a call, when etcd has refused the user
   */
  async fetch(authenticate: (user: EtcdUser) => Promise<string>): Promise<string> {
    if (this.#token !== undefined) return this.#token;
    const user = { ...this.#options.user() };
    const isReplaced = !isDeepStrictEqual(user, this.#user);
    if (isReplaced) this.#backoff.reset();
    else if (this.#refused && this.#options.clock.nowMs() < this.#refused.untilMs)
      throw this.#refused.error;
    this.#user = user;
    this.#isProven = false;
    this.#refused = undefined;
    try {
      this.#token = await authenticate(user);
    } catch (error) {
      const refusal = refusalKindOf(error);
      // Another one may have signed in meanwhile, on another connection.
      if (refusal === 'user' && this.#user === user) this.#holdBack(error);
      if (refusal !== 'open') throw error;
      this.#token = '';
      this.#options.onUnneeded?.();
    }
    return this.#token;
  }

  /** A call was answered. */
  prove(): void {
    if (this.#isProven) return;
    this.#isProven = true;
    this.#backoff.reset();
  }

  /**
   * Takes the error of a call that has shown `token`.
   *
   * @returns whether etcd did nothing, and may do it for another token
   */
  dropIfSpent(token: string, error: unknown): boolean {
    const refusal = refusalKindOf(error);
    const isOther = () => token === '' || !isDeepStrictEqual(this.#options.user(), this.#user);
    if (refusal !== 'token' && !(refusal === 'user' && isOther())) return false;
    // Several calls can fail for the same token: the first one has it replaced.
    if (token === this.#token) {
      this.#token = undefined;
      if (!this.#isProven) this.#holdBack(error);
    }
    return true;
  }

  /** A token that is refused before any call was answered is as bad as none. */
  #holdBack(error: unknown): void {
    this.#refused = { error, untilMs: this.#options.clock.nowMs() + this.#backoff.nextMs() };
  }
}
