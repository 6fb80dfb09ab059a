/** One connection to etcd, and what is learnt of its other end once: a token, whether it is a proxy, and its raft log. */
import { isDeepStrictEqual } from 'node:util';
import type { IStatusResponse, IWatchCreateRequest, IWatchResponse } from 'etcd3';
import type { Clock } from '../clock.ts';
import { defaults } from '../config.ts';
import { ElectorError } from '../errors.ts';
import { untilAborted } from '../wait.ts';
import type {
  EtcdChannel,
  EtcdTls,
  Method,
  OpenChannel,
  RequestOf,
  ResponseOf,
} from './channel.ts';
import { isPermissionDenied, refusalKindOf } from './etcd-errors.ts';
import type { EtcdUser, SignIn } from './sign-in.ts';

/** Who this elector is for etcd. What was replaced counts from the next connection, or the next token, on. */
export interface EtcdAccess {
  /** Asked for each connection. */
  readonly tls?: () => EtcdTls;
  /** Asked for each token. */
  readonly user?: () => EtcdUser;
}

/** How far the log of etcd's raft had come, and the data. One member reports it, which may lag behind the others. */
export interface RaftLog {
  readonly index: bigint;
  readonly revision: bigint;
}

export interface ConnectionOptions {
  readonly endpoint: string;
  readonly tls: EtcdTls | undefined;
  /** Where etcd may want a user. */
  readonly signIn: SignIn | undefined;
  readonly clock: Clock;
  readonly openChannel: OpenChannel;
}

export class EtcdConnection {
  readonly endpoint: string;
  readonly #channel: EtcdChannel;
  readonly #clock: Clock;
  readonly #tls: EtcdTls | undefined;
  readonly #signIn: SignIn | undefined;
  #signingIn: Promise<string> | undefined;
  #raftLog: Promise<RaftLog | undefined> | undefined;
  #isStatusRefused = false;
  #isProxy: boolean | undefined;

  constructor({ clock, endpoint, openChannel, signIn, tls }: ConnectionOptions) {
    this.endpoint = endpoint;
    this.#clock = clock;
    this.#tls = tls;
    this.#signIn = signIn;
    this.#channel = openChannel(endpoint, tls, signIn && (() => signIn.token));
  }

  /** @param untilMs The call's deadline, on the clock. */
  call<Of extends Method>(
    method: Of,
    request: RequestOf<Of>,
    untilMs: number,
  ): Promise<ResponseOf<Of>> {
    return this.#channel.call(method, request, untilMs - this.#clock.nowMs());
  }

  /** See `EtcdChannel.watch`. */
  watch(
    requests: readonly IWatchCreateRequest[],
    signal: AbortSignal,
  ): AsyncIterable<IWatchResponse> {
    return this.#channel.watch(requests, signal);
  }

  /**
   * Has to be awaited before each call: gets a token, where etcd wants a user and there is none yet.
   *
   * @param timeoutMs For how long this call waits. The token is fetched all the same, for the next one: etcd takes its
   *   time for a password, and more than a renewal has where the machine is busy.
   * @returns the token, which is empty where etcd wants none
   */
  async signIn(timeoutMs: number): Promise<string> {
    if (this.#signIn === undefined) return '';
    this.#signingIn ??= this.#signIn
      .fetch((user) => this.#authenticate(user, Math.max(timeoutMs, defaults.etcdCallTimeoutMs)))
      .finally(() => {
        this.#signingIn = undefined;
      });
    using late = this.#clock.timeout(timeoutMs);
    const token = await untilAborted(this.#signingIn, late.signal);
    if (token !== undefined) return token;
    throw new ElectorError('ETCD_TIMEOUT', `etcd at ${this.endpoint}: no token in time`);
  }

  /** What calls show etcd; empty where it wants none. */
  get token(): string {
    return this.#signIn?.token ?? '';
  }

  /** Whether it was opened with these certificates. */
  isOpenedWith(tls: EtcdTls | undefined): boolean {
    return isDeepStrictEqual(tls, this.#tls);
  }

  /**
   * Whether `etcd grpc-proxy` answers here. It names itself as the only member, without the header that all answers of etcd
   * have (`MemberList` in etcd's `server/proxy/grpcproxy/cluster.go`).
   */
  async isProxy(untilMs: number): Promise<boolean> {
    this.#isProxy ??= await this.call('memberList', {}, untilMs).then(
      ({ header }) => (header as object | null) === null,
      (error: unknown) => {
        // Some releases of etcd let only root ask. A proxy lets everybody.
        if (refusalKindOf(error) === 'user') return false;
        throw error;
      },
    );
    return this.#isProxy;
  }

  /**
   * Asked for once: an etcd that was restored is another process, and so another connection. A member that has just started
   * may not answer yet, or not know all; it is asked again with the next call.
   *
   * @returns undefined if the other end does not report it
   */
  raftLog(untilMs: number): Promise<RaftLog | undefined> {
    this.#raftLog ??= this.call('status', {}, untilMs)
      .then(toRaftLog)
      .catch((error: unknown) => {
        this.#isStatusRefused = isPermissionDenied(error);
        if (!this.#isStatusRefused) this.askRaftLogAgain();
        return undefined;
      });
    return this.#raftLog;
  }

  /** Whether etcd shows its log only to root, as some releases do. */
  get isStatusRefused(): boolean {
    return this.#isStatusRefused;
  }

  askRaftLogAgain(): void {
    this.#raftLog = undefined;
  }

  close(): void {
    this.#channel.close();
  }

  async #authenticate({ username: name, password }: EtcdUser, timeoutMs: number): Promise<string> {
    return (await this.#channel.call('authenticate', { name, password }, timeoutMs)).token;
  }
}

/** Undefined where there is no raft, as behind what speaks etcd's protocol and is none. */
export function toRaftLog({ header, raftIndex }: IStatusResponse): RaftLog | undefined {
  const index = BigInt(raftIndex);
  return index === 0n ? undefined : { index, revision: BigInt(header.revision) };
}
