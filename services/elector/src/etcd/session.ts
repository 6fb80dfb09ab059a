/**
 * Decides which etcd endpoint is used, and when to switch. A session holds one connection at a
 * time, regardless of the number of endpoints. If a call gets no answer, the connection is dropped,
 * and the next call dials the next endpoint. Failed calls are not retried here, because only the
 * caller knows what is safe to repeat.
 *
 * Each time a new connection is dropped before its first answer, the next one gets more time.
 * Otherwise calls whose timeout is shorter than a dial would abort every dial, and none would ever
 * succeed.
 *
 * The session also sees the header of every answer, so it notices when a different cluster answers.
 */
import { assert } from '@herald/core';
import type { Random } from '@herald/core';
import { processClock } from '../time/clock.ts';
import type { Clock } from '../time/clock.ts';
import { pace } from '../options/config.ts';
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
   * The id of the etcd cluster that every answer must come from; undefined while the id is not
   * known. etcd derives its cluster id from the initial members and the token, so a replaced or
   * restored etcd usually has a new id. One that was wiped and started with the same flags has the
   * same id, and is detected by its mark and revision (`history/`).
   */
  readonly clusterId?: () => string | undefined;
  /** The timeout of a call, in milliseconds. Each call can ask for less. */
  readonly callTimeoutMs: number;
  readonly random: Random;
  /** Default: the clock of this process. */
  readonly clock?: Clock | undefined;
  /** Default: gRPC. */
  readonly openChannel?: OpenChannel | undefined;
  /** Called if a user is configured but etcd has authentication switched off. */
  readonly onUserUnneeded?: () => void;
  /** Called after every call, for metrics. */
  readonly onCall?: (outcome: 'ok' | 'failed') => void;
}

export interface CallLimits {
  /** The call's timeout in milliseconds. It is capped at the session's timeout. */
  readonly timeoutMs?: number;
  /**
   * Accepts an answer from any etcd cluster. Used for reads of etcd's history, where the caller
   * checks the cluster itself.
   */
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
  /**
   * The number of consecutive connections that were dropped because their first answer timed out.
   */
  #unansweredCount = 0;
  #isClosed = false;

  constructor(options: EtcdSessionOptions) {
    assert(options.endpoints.length > 0, 'a session needs an endpoint');
    this.#options = options;
    const { access, clock = processClock, onUserUnneeded: onUnneeded, random } = options;
    this.clock = clock;
    if (access?.user) this.#signIn = new SignIn({ user: access.user, clock, random, onUnneeded });
    // Start at a random endpoint, so that electors do not all load the same etcd member.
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
        // etcd did nothing, so the call is safe to repeat with a new token.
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

  /**
   * Records a failure on `connection`, drops the connection if it may be the cause, and returns the
   * error to throw.
   */
  failed(connection: EtcdConnection, thrown: unknown, what: string): ElectorError {
    const error = fromEtcd(thrown, what, connection.endpoint);
    this.#signIn?.dropIfSpent(connection.token, thrown);
    const isToBlame =
      isConnectionTrouble(error) ||
      // Another endpoint may belong to the right cluster, so one wrong entry must not stop the
      // elector.
      error.code === 'HISTORY_LOST' ||
      // A client certificate can identify the etcd user too, so reconnect if it has been replaced.
      (refusalKindOf(thrown) === 'user' && !connection.isOpenedWith(this.#options.access?.tls?.()));
    if (!isToBlame || this.#connection !== connection) return error;
    if (error.code === 'ETCD_TIMEOUT' && this.#openingSinceMs !== undefined) {
      if (this.#isToBeAwaited(this.#openingSinceMs)) return error;
      this.#unansweredCount++;
    }
    this.#giveUp(connection);
    return error;
  }

  /**
   * Drops the connection because it reaches the wrong etcd. The next endpoint may be the right one.
   */
  distrust(): void {
    if (this.#connection !== undefined) this.#giveUp(this.#connection);
  }

  /** Checks the header of an answer that came on a stream. */
  checkHeader(connection: EtcdConnection, header: RawHeader): void {
    this.#recordAnswer(connection);
    this.#checkCluster(header, connection);
  }

  /**
   * `etcd grpc-proxy` answers some requests itself, and then names no cluster. This happens when a
   * watch joins one that the proxy already has (`add` in etcd's
   * `server/proxy/grpcproxy/watch_broadcast.go`). Such an answer does not count as another
   * cluster's.
   */
  #checkCluster({ cluster_id: id }: RawHeader, { endpoint }: EtcdConnection): void {
    const known = this.#options.clusterId?.() ?? id;
    if (id === known || id === '0') return;
    throw new ElectorError(
      'HISTORY_LOST',
      `etcd at ${endpoint} belongs to cluster ${id}, but this elector has been using cluster ${known}: etcd was wiped or ` +
        'replaced, or an endpoint is wrong',
    );
  }

  #recordAnswer(connection: EtcdConnection): void {
    if (this.#connection !== connection) return;
    this.#openingSinceMs = undefined;
    this.#unansweredCount = 0;
    this.#signIn?.prove();
  }

  /**
   * Whether to keep waiting for a connection that was opened at `sinceMs` and has not answered yet.
   */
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
