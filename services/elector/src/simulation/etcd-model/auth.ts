/** Authentication with simple tokens, for one user of any name who may use all keys but is not root. */
import { refusal } from './refusals.ts';

/** While authentication is off, a caller without a token is root, and etcd 3.4.23 refuses every token. */
export type Caller = 'root' | 'user' | 'anonymous' | 'invalid';

export class Auth {
  readonly #nowMs: () => number;
  readonly #tokenTtlMs: number;
  readonly #endsAtMsByToken = new Map<string, number>();
  #password: string | undefined;
  #issuedCount = 0;
  #isRootActing = false;

  constructor(nowMs: () => number, tokenTtlMs: number) {
    this.#nowMs = nowMs;
    this.#tokenTtlMs = tokenTtlMs;
  }

  setPassword(password: string | undefined): void {
    this.#password = password;
    this.forgetTokens();
  }

  forgetTokens(): void {
    this.#endsAtMsByToken.clear();
  }

  issueToken(password: string): string {
    if (this.#password === undefined) throw refusal('authenticationOff');
    if (password !== this.#password) throw refusal('wrongPassword');
    const token = `token.${++this.#issuedCount}`;
    this.#endsAtMsByToken.set(token, this.#nowMs() + this.#tokenTtlMs);
    return token;
  }

  /**
   * Identifies the caller, and prolongs its token. So a call that skips this check does not keep
   * the token alive.
   */
  identify(token: string): Caller {
    if (this.#isRootActing) return 'root';
    if (token === '') return this.#password === undefined ? 'root' : 'anonymous';
    const nowMs = this.#nowMs();
    if ((this.#endsAtMsByToken.get(token) ?? nowMs) <= nowMs) return 'invalid';
    this.#endsAtMsByToken.set(token, nowMs + this.#tokenTtlMs);
    return 'user';
  }

  requireUser(token: string): Caller {
    const caller = this.identify(token);
    if (caller === 'invalid') throw refusal('invalidToken');
    if (caller === 'anonymous') throw refusal('noUser');
    return caller;
  }

  asRoot<Result>(act: () => Result): Result {
    const wasRootActing = this.#isRootActing;
    this.#isRootActing = true;
    try {
      return act();
    } finally {
      this.#isRootActing = wasRootActing;
    }
  }
}
