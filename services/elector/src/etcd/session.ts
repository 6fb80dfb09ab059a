/**
 * Decides which endpoint of etcd is used, and when that changes. A session holds one connection at a
 * time: the load on etcd is one connection per session, whatever the number of endpoints. A call that
 * finds no answer gives the connection up, and the next call dials the next endpoint. Nothing is
 * retried here: only the caller knows what may be repeated.
 *
 * But a connection that has been dialled a moment ago is given more time for its first answer each time that one
 * was given up without any: calls that wait less than a dial takes would end each dial, and nothing would be had.
 *
 * Also the one place that sees every answer's header, and so notices when it comes from another
 * cluster than before.
 */
import { assert } from '@herald/core';
import type { Random } from '@herald/core';
import { processClock } from '../clock.ts';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import { ElectorError } from '../errors.ts';
import type { OpenChannel } from './channel.ts';
import { EtcdConnection } from './connection.ts';
import type { EtcdAccess } from './connection.ts';
import { fromEtcd, isConnectionTrouble, refusalKindOf } from './etcd-errors.ts';
import { openGrpcChannel } from './grpc-channel.ts';
import { SignIn } from './sign-in.ts';

/** The part of etcd's response header that matters here. */
export interface RawHeader {
  /** `0` if the answer does not name it: see `#checkCluster`. */
  readonly cluster_id: string;
  readonly revision: string;
  readonly raft_term: string;
}

export interface EtcdSessionOptions {
  /** At least one, as `http://host:port` or `https://host:port`. */
  readonly endpoints: readonly string[];
  readonly access?: EtcdAccess | undefined;
  /**
   * The cluster that answers must come from; undefined while it is not known. etcd makes its cluster id from the
   * initial members and the token: one that was replaced or restored has another, but one that was wiped and started
   * with the same flags has the same again, and shows by its mark and revision (`history/`).
   */
  readonly clusterId?: () => string | undefined;
  /** No answer after this many milliseconds is an error; each call can ask for less. */
  readonly callTimeoutMs: number;
  readonly random: Random;
  /** Default: the clock of this process. */
  readonly clock?: Clock | undefined;
  /** Default: gRPC. */
  readonly openChannel?: OpenChannel | undefined;
  /** Called when there is a user, and etcd wants none. */
  readonly onUserUnneeded?: () => void;
  /** Called after every call, for metrics. */
  readonly onCall?: (outcome: 'ok' | 'failed') => void;
}

export interface CallLimits {
  /** In milliseconds; never more than the session's. */
  readonly timeoutMs?: number;
  /** Accepts the answer of any cluster. For reads of etcd's history, which the caller judges. */
  readonly anyCluster?: boolean;
}

export class EtcdSession implements Disposable {
  readonly clock: Clock;
  readonly #options: EtcdSessionOptions;
  readonly #signIn: SignIn | undefined;
  #endpointIndex: number;
  #connection: EtcdConnection | undefined;
  /** When the present connection was made; undefined once it has answered. */
  #openingSinceMs: number | undefined;
  /** Connections in a row that were given up because no answer came in time, not even a first one. */
  #unansweredCount = 0;
  #isClosed = false;

  constructor(options: EtcdSessionOptions) {
    assert(options.endpoints.length > 0, 'a session needs an endpoint');
    this.#options = options;
    const { access, clock = processClock, onUserUnneeded: onUnneeded, random } = options;
    this.clock = clock;
    if (access?.user) this.#signIn = new SignIn({ user: access.user, clock, random, onUnneeded });
    // Electors that all start at the first endpoint would lean on one etcd member.
    this.#endpointIndex = Math.floor(options.random() * options.endpoints.length);
  }

  get callTimeoutMs(): number {
    return this.#options.callTimeoutMs;
  }

  /**
   * Performs one call on the present connection.
   *
   * @param what What is being done, for the error message: `reading the election`.
   * @throws ElectorError `ETCD_UNREACHABLE`, `ETCD_TIMEOUT`, `ETCD_REFUSED`, `LEASE_LOST`, `HISTORY_LOST`, `CLOSED`
   */
  async call<Response extends { readonly header: RawHeader }>(
    what: string,
    perform: (connection: EtcdConnection, untilMs: number) => Promise<Response>,
    { timeoutMs = Infinity, anyCluster = false }: CallLimits = {},
  ): Promise<Response> {
    const connection = this.connect();
    const limitMs = Math.min(timeoutMs, this.#options.callTimeoutMs);
    let token: string | undefined;
    const attempt = async (): Promise<Response> => {
      token = await connection.signIn(limitMs);
      return perform(connection, this.clock.nowMs() + limitMs);
    };
    try {
      const response = await attempt().catch((error: unknown) => {
        // Nothing was done yet: with another token it is the same call.
        if (token === undefined || this.#signIn?.dropIfSpent(token, error) !== true) throw error;
        return attempt();
      });
      this.#recordAnswer(connection);
      if (!anyCluster) this.#checkCluster(response.header, connection);
      this.#options.onCall?.('ok');
      return response;
    } catch (thrown) {
      this.#options.onCall?.('failed');
      throw this.failed(connection, thrown, what);
    }
  }

  /** The present connection, or a new one; it dials when it is first used. */
  connect(): EtcdConnection {
    if (this.#isClosed) throw new ElectorError('CLOSED', 'the etcd session is closed');
    const endpoint = this.#options.endpoints[this.#endpointIndex];
    assert(endpoint !== undefined, 'the endpoint index is within the list');
    if (this.#connection === undefined) {
      const { access, openChannel = openGrpcChannel } = this.#options;
      const [clock, signIn, tls] = [this.clock, this.#signIn, access?.tls?.()];
      this.#connection = new EtcdConnection({ clock, endpoint, openChannel, signIn, tls });
      this.#openingSinceMs = this.clock.nowMs();
    }
    return this.#connection;
  }

  /** Notes a failure on `connection`, gives it up if it may be to blame, and returns the error to throw. */
  failed(connection: EtcdConnection, thrown: unknown, what: string): ElectorError {
    const error = fromEtcd(thrown, what, connection.endpoint);
    this.#signIn?.dropIfSpent(connection.token, thrown);
    const isToBlame =
      isConnectionTrouble(error) ||
      // Another endpoint may belong to the right cluster: one wrong entry in the list must not decide.
      error.code === 'HISTORY_LOST' ||
      // A certificate can name the user as well, and may have been replaced.
      (refusalKindOf(thrown) === 'user' && !connection.isOpenedWith(this.#options.access?.tls?.()));
    if (!isToBlame || this.#connection !== connection) return error;
    if (error.code === 'ETCD_TIMEOUT' && this.#openingSinceMs !== undefined) {
      if (this.#isToBeAwaited(this.#openingSinceMs)) return error;
      this.#unansweredCount++;
    }
    this.#giveUp(connection);
    return error;
  }

  /** Gives up the connection: its end is not the etcd that was meant, and another endpoint may be. */
  distrust(): void {
    if (this.#connection !== undefined) this.#giveUp(this.#connection);
  }

  /** Checks the header of an answer that came on a stream. */
  checkHeader(connection: EtcdConnection, header: RawHeader): void {
    this.#recordAnswer(connection);
    this.#checkCluster(header, connection);
  }

  /**
   * `etcd grpc-proxy` answers for etcd where it can, and then names no cluster: when a watch joins one that it has already
   * (`add` in etcd's `server/proxy/grpcproxy/watch_broadcast.go`). That does not make it another cluster.
   */
  #checkCluster({ cluster_id: id }: RawHeader, { endpoint }: EtcdConnection): void {
    const known = this.#options.clusterId?.() ?? id;
    if (id === known || id === '0') return;
    throw new ElectorError(
      'HISTORY_LOST',
      `etcd at ${endpoint} belongs to cluster ${id}, but this elector goes by cluster ${known}: etcd was wiped or ` +
        'replaced, or an endpoint is wrong',
    );
  }

  #recordAnswer(connection: EtcdConnection): void {
    if (this.#connection !== connection) return;
    this.#openingSinceMs = undefined;
    this.#unansweredCount = 0;
    this.#signIn?.prove();
  }

  /** Whether a connection that was made then, and has not answered yet, is to have more time for it. */
  #isToBeAwaited(sinceMs: number): boolean {
    return this.clock.nowMs() - sinceMs < pace.openingPatienceMs(this.#unansweredCount);
  }

  #giveUp(connection: EtcdConnection): void {
    connection.close();
    this.#connection = undefined;
    this.#endpointIndex = (this.#endpointIndex + 1) % this.#options.endpoints.length;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#connection?.close();
    this.#connection = undefined;
  }
}
