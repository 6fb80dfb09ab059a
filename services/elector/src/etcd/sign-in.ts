/**
 * Decides when to sign in to etcd for a token. Each sign-in costs etcd a bcrypt comparison, which
 * is 50 to 100 ms of CPU. So a token is reused across connections, and a refused sign-in is retried
 * with back-off, unless the name or the password has changed.
 *
 * etcd can switch authentication on and off at any time. While it is off it gives no tokens, and
 * some releases (3.4.23) refuse a call that still sends one.
 */
import { isDeepStrictEqual } from 'node:util';
import { Backoff } from '@herald/core';
import type { Random } from '@herald/core';
import type { Clock } from '../time/clock.ts';
import { pace } from '../config.ts';
import { refusalKindOf } from './etcd-errors.ts';

export interface EtcdUser {
  /** A user of etcd that may read and write below Herald's prefix. */
  readonly username: string;
  /** That user's password. */
  readonly password: string;
}

export interface SignInOptions {
  /** Called before each attempt, so that rotated credentials are used. */
  readonly user: () => EtcdUser;
  readonly clock: Clock;
  readonly random: Random;
  /** Called when etcd has authentication switched off. */
  readonly onUnneeded?: (() => void) | undefined;
}

export class SignIn {
  readonly #options: SignInOptions;
  readonly #backoff: Backoff;
  /**
   * Undefined before the first sign-in, and after etcd has refused the token. Empty while
   * authentication is off.
   */
  #token: string | undefined;
  /** The user of the last sign-in. */
  #user: EtcdUser | undefined;
  /** Whether a call has succeeded since the last sign-in. */
  #isProven = false;
  #refused: { readonly error: unknown; readonly untilMs: number } | undefined;

  constructor(options: SignInOptions) {
    this.#options = options;
    this.#backoff = new Backoff({ ...pace.signInBackoff, random: options.random });
  }

  /** The token that calls send to etcd; empty if etcd needs none. */
  get token(): string {
    return this.#token ?? '';
  }

  /**
   * Fetches a token, unless there is one.
   *
   * @throws the error of `authenticate`. If etcd refused the user, the same error is thrown again
   *   during the back-off, without a call.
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
      // Another user may have signed in meanwhile, on another connection.
      if (refusal === 'user' && this.#user === user) this.#holdBack(error);
      if (refusal !== 'open') throw error;
      this.#token = '';
      this.#options.onUnneeded?.();
    }
    return this.#token;
  }

  /** Records that a call has succeeded with the current token. */
  prove(): void {
    if (this.#isProven) return;
    this.#isProven = true;
    this.#backoff.reset();
  }

  /**
   * Drops `token` if the error of a call shows that it is no longer usable.
   *
   * @returns whether etcd did nothing, so the call may be repeated with a new token
   */
  dropIfSpent(token: string, error: unknown): boolean {
    const refusal = refusalKindOf(error);
    const isOther = () => token === '' || !isDeepStrictEqual(this.#options.user(), this.#user);
    if (refusal !== 'token' && !(refusal === 'user' && isOther())) return false;
    // Several calls can fail with the same token. Only the first failure drops it.
    if (token === this.#token) {
      this.#token = undefined;
      if (!this.#isProven) this.#holdBack(error);
    }
    return true;
  }

  /**
   * Delays the next sign-in. This also applies if a token is refused before any call has succeeded
   * with it.
   */
  #holdBack(error: unknown): void {
    this.#refused = { error, untilMs: this.#options.clock.nowMs() + this.#backoff.nextMs() };
  }
}
