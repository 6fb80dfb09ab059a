/**
 * Authentication with simple tokens, for one user of any name who may use all keys but is not root. All members learn
 * of a new token, but each of them prolongs and forgets it on its own.
 */
import { refusal } from './refusals.ts';

/** While authentication is off, a caller without a token is root, and etcd 3.4.23 refuses every token. */
export type Caller = 'root' | 'user' | 'anonymous' | 'invalid';

interface Token {
  /** When it expires on the members that have not seen it since the sign-in. */
  readonly endsAtMs: number;
  readonly endsAtMsByMember: Map<string, number>;
}

export class Auth {
  /** The member that answers. Any text names a member. */
  member = '';
  readonly #nowMs: () => number;
  readonly #tokenTtlMs: number;
  readonly #tokens = new Map<string, Token>();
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

  /** @param member Default: all members. */
  forgetTokens(member?: string): void {
    if (member === undefined) this.#tokens.clear();
    else for (const token of this.#tokens.values()) token.endsAtMsByMember.set(member, -Infinity);
  }

  issueToken(password: string): string {
    if (this.#password === undefined) throw refusal('authenticationOff');
    if (password !== this.#password) throw refusal('wrongPassword');
    const token = `token.${++this.#issuedCount}`;
    const endsAtMs = this.#nowMs() + this.#tokenTtlMs;
    this.#tokens.set(token, { endsAtMs, endsAtMsByMember: new Map() });
    return token;
  }

  /**
   * Identifies the caller, and prolongs its token. So a call that skips this check does not keep
   * the token alive.
   */
  identify(token: string): Caller {
    if (this.#isRootActing) return 'root';
    if (token === '') return this.#password === undefined ? 'root' : 'anonymous';
    const [known, nowMs] = [this.#tokens.get(token), this.#nowMs()];
    if (known === undefined) return 'invalid';
    if ((known.endsAtMsByMember.get(this.member) ?? known.endsAtMs) <= nowMs) return 'invalid';
    known.endsAtMsByMember.set(this.member, nowMs + this.#tokenTtlMs);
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
