/**
 * One TCP connection to one etcd endpoint, and nothing shared with any other: what etcd3 and grpc-js
 * would decide on their own (retries, circuit breakers, which connections to share, when to dial
 * again) is switched off here, so that the session above decides it.
 */
import { isDeepStrictEqual } from 'node:util';
import { InterceptingCall } from '@grpc/grpc-js';
import type { CallOptions, ChannelCredentials, Interceptor } from '@grpc/grpc-js';
import { Etcd3 } from 'etcd3';
import type { IOptions, IStatusResponse, KVClient, LeaseClient, WatchClient } from 'etcd3';
import { dialTarget, withoutAddressAsServerName } from '@herald/wire';
import { defaults, electorLimits } from '../config.ts';
import { ElectorError } from '../errors.ts';
import { untilAborted } from '../wait.ts';
import { isPermissionDenied, refusalKindOf } from './etcd-errors.ts';
import type { EtcdUser, SignIn } from './sign-in.ts';

/** PEM texts. */
export interface EtcdTls {
  /** Authorities that may have signed etcd's certificate; those of the system when absent. */
  readonly ca?: string | undefined;
  /** What etcd is shown when it asks for a certificate, with its key; both or none. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** Who this elector is for etcd. What was replaced counts from the next connection, or the next token, on. */
export interface EtcdAccess {
  /** Asked for each connection. */
  readonly tls?: () => EtcdTls;
  /** Asked for each token. */
  readonly user?: () => EtcdUser;
}

/** What is needed of a stream to end it. */
export interface Cancellable {
  cancel(): void;
}

/** How far the log of etcd's raft had come, and the data. One member reports it, which may lag behind the others. */
export interface RaftLog {
  readonly index: bigint;
  readonly revision: bigint;
}

type FaultPolicy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;

const neverHappens = () => ({ dispose: () => undefined });

/** Runs once, as asked: etcd3's default would repeat writes and, after three errors, refuse for 5 s. */
const noPolicy = {
  onSuccess: neverHappens,
  onFailure: neverHappens,
  execute: async (run, signal) => run({ signal: signal ?? new AbortController().signal }),
} as Omit<FaultPolicy, '_altReturn'> as FaultPolicy;

const channelOptions = {
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_channelz': 0,
  // An election must not depend on a web proxy that happens to stand in the environment.
  'grpc.enable_http_proxy': 0,
  'grpc.max_receive_message_length': electorLimits.answerBytesMax,
  // Ends a watch whose peer is gone without a word. etcd refuses pings more often than every 5 s.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
} as const;

/** etcd3 takes the system's authorities when it is given none, for `https://` endpoints. */
function credentialsOf(tls: EtcdTls | undefined): Pick<IOptions, 'credentials'> {
  const { ca, cert, key } = tls ?? {};
  if (ca === undefined && cert === undefined) return {};
  // Without authorities of our own grpc-js takes the system's, although etcd3's type requires some.
  const rootCertificate = (ca === undefined ? undefined : Buffer.from(ca)) as Buffer;
  if (cert === undefined || key === undefined) return { credentials: { rootCertificate } };
  const [privateKey, certChain] = [Buffer.from(key), Buffer.from(cert)];
  return { credentials: { rootCertificate, privateKey, certChain } };
}

/** etcd3 takes the scheme away, and hands on the rest: without a port gRPC would dial 443. */
function hostOf(endpoint: string): string {
  const { hostname, port, protocol } = new URL(endpoint);
  const address = `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  return `${protocol}//${dialTarget(address)}`;
}

interface EtcdHost {
  readonly channelCredentials: ChannelCredentials;
}

/** etcd3 makes its credentials itself. */
class EtcdClientWithoutSni extends Etcd3 {
  constructor(options: IOptions) {
    super(options);
    const { hosts } = this.pool as unknown as { readonly hosts: readonly EtcdHost[] };
    for (const { channelCredentials } of hosts) withoutAddressAsServerName(channelCredentials);
  }
}

let connectionCount = 0;

export class EtcdConnection {
  readonly endpoint: string;
  readonly #etcd: Etcd3;
  readonly #tls: EtcdTls | undefined;
  readonly #signIn: SignIn | undefined;
  readonly #streams = new Set<Cancellable>();
  #signingIn: Promise<string> | undefined;
  #raftLog: Promise<RaftLog | undefined> | undefined;
  #isStatusRefused = false;
  #isProxy: boolean | undefined;
  #isClosed = false;

  /** @param signIn Where etcd may want a user. */
  constructor(endpoint: string, tls?: EtcdTls, signIn?: SignIn) {
    this.endpoint = endpoint;
    this.#tls = tls;
    this.#signIn = signIn;
    this.#etcd = new EtcdClientWithoutSni({
      hosts: hostOf(endpoint),
      faultHandling: { global: noPolicy, host: () => noPolicy },
      ...credentialsOf(tls),
      grpcOptions: {
        ...channelOptions,
        // An option of clients, which etcd3 hands on as it hands on those of channels.
        ...(signIn && { interceptors: [this.#addToken] }),
        // grpc-js shares a TCP connection between channels of equal options. An option of our own,
        // different in each connection, lets only KV and Watch of this one share theirs.
        'herald.connection': ++connectionCount,
      },
    });
  }

  /**
   * Has to be awaited before each call: gets a token, where etcd wants a user and there is none yet. etcd3 gets
   * no user: it would fetch tokens over a connection of its own that it never closes, and renew them for calls with
   * one answer only, not for watches and renewals.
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
    const token = await untilAborted(this.#signingIn, AbortSignal.timeout(timeoutMs));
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
  async isProxy(options: CallOptions): Promise<boolean> {
    this.#isProxy ??= await this.#etcd.cluster.memberList({}, options).then(
      ({ header }) => (header as object | null) === null,
      (error: unknown) => {
        // Some releases of etcd let only root ask. A proxy lets everybody.
        if (refusalKindOf(error) === 'user') return false;
        throw error;
      },
    );
    return this.#isProxy;
  }

  get kv(): KVClient {
    return this.#etcd.kv;
  }

  get leases(): LeaseClient {
    return this.#etcd.leaseClient;
  }

  get watches(): WatchClient {
    return this.#etcd.watchClient;
  }

  status(options: CallOptions): Promise<IStatusResponse> {
    return this.#etcd.maintenance.status(options);
  }

  /**
   * Asked for once: an etcd that was restored is another process, and so another connection. A member that has just started
   * may not answer yet, or not know all; it is asked again with the next call.
   *
   * @returns undefined if the other end does not report it
   */
  raftLog(options: CallOptions): Promise<RaftLog | undefined> {
    this.#raftLog ??= this.status(options)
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

  /** Ties a stream to this connection: closing it cancels the stream. */
  hold<Stream extends Cancellable>(stream: Stream): Stream {
    if (this.#isClosed) stream.cancel();
    else this.#streams.add(stream);
    return stream;
  }

  release(stream: Cancellable): void {
    this.#streams.delete(stream);
  }

  async #authenticate({ username: name, password }: EtcdUser, timeoutMs: number): Promise<string> {
    // eslint-disable-next-line no-restricted-properties -- gRPC takes a point in time, and makes a timer of it
    const options = { deadline: Date.now() + timeoutMs };
    return (await this.#etcd.auth.authenticate({ name, password }, options)).token;
  }

  readonly #addToken: Interceptor = (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, _, next) => {
        if (this.token !== '') metadata.set('token', this.token);
        next(metadata, {
          // etcd3 repeats a call with a spent token at once, and for ever, unless it does not know the text.
          onReceiveStatus: (status, pass) => {
            const details = status.details.replace(/^etcdserver: (?=invalid auth token)/, '');
            pass({ ...status, details });
          },
        });
      },
    });

  /** Calls under way end by their own deadlines. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stream of this.#streams) stream.cancel();
    this.#streams.clear();
    // A cancelled stream lets go of its connection in the next turn; only then is it closed at once.
    setImmediate(() => {
      this.#etcd.close();
    });
  }
}

/** Undefined where there is no raft, as behind what speaks etcd's protocol and is none. */
export function toRaftLog({ header, raftIndex }: IStatusResponse): RaftLog | undefined {
  const index = BigInt(raftIndex);
  return index === 0n ? undefined : { index, revision: BigInt(header.revision) };
}
