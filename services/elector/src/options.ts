/** What `createElector` is given. `settings.ts` reads it. */
import type { MetricsRegistry } from '@herald/gossip-node/metrics';
import type { MemberObserver } from '@herald/member';
import type { Logger } from '@herald/program/log';
import type { HealthCheck } from './campaign/health.ts';
import type { EtcdTls } from './etcd/channel.ts';
import type { EtcdUser } from './etcd/sign-in.ts';
import type { ProtectionOptions } from './protection.ts';

/** One election to campaign in. */
export interface ElectionOptions {
  /** Name of the election, such as `payments`. */
  readonly name: string;
  /** Where others reach the service while it leads. Default: the address of the elector. */
  readonly address?: string;
  /** Shown to clients while it leads, e.g. a zone or a version. */
  readonly metadata?: Readonly<Record<string, string>>;
}

export interface EtcdOptions {
  /** Client URLs of etcd's members: `http://host:port` or `https://host:port`. */
  readonly endpoints: string | readonly string[];
  /**
   * For `https`: CA, client certificate and key as PEM text. A function is called for each new connection. Default: the
   * files for etcd in the folder `keys`, or else the system's CAs.
   */
  readonly tls?: EtcdTls | (() => EtcdTls);
  /** User and password, if etcd requires them. A function is called for each login. */
  readonly user?: EtcdUser | (() => EtcdUser);
  /** How long one call may take, in milliseconds. Default: 2000. */
  readonly callTimeoutMs?: number;
  /** How long the start waits for etcd, in milliseconds. Default: 10000. */
  readonly waitMs?: number;
}

export interface ElectorOptions extends ProtectionOptions {
  /**
   * The elections to campaign in, each with the address of the service that leads: `{ payments: '10.0.0.7:8080' }`; or a list
   * of names, if the leader is not called, or of `{ name, address, metadata }`.
   */
  readonly elections: Readonly<Record<string, string>> | readonly (string | ElectionOptions)[];
  /**
   * Name of this elector: unique in the cluster, the same after a restart. Default: the name in its certificate,
   * else host name and port.
   */
  readonly id?: string;
  /** Members of other clusters are refused. Default: the cluster in its certificate; `default` with `insecure`. */
  readonly cluster?: string;
  /** One or more URLs of etcd, or an object with further options. Default: `http://127.0.0.1:2379`. */
  readonly etcd?: string | readonly string[] | EtcdOptions;
  /**
   * `host:port` to listen on, for other members and clients; port 0 takes a free one.
   * Default: `[::]:7400`, all addresses of IPv4 and IPv6; `127.0.0.1:7400` with `insecure`. If that port is in
   * use and `advertise` names no port, the next free one up to 7499.
   */
  readonly listen?: string;
  /**
   * `host` or `host:port` where others reach it; the host may be `own-address`. A host alone gets the port on which the
   * elector listens. Default: `listen`. Required where that is `0.0.0.0` or `[::]` and others are on other machines.
   */
  readonly advertise?: string;
  /** `host:port` of some members to join. Electors of one election also find each other through etcd. */
  readonly join?: readonly string[];
  /** Prefix of the keys in etcd: `PREFIX/CLUSTER/ELECTION/`. Default: `herald`. */
  readonly prefix?: string;
  /** Lease time in whole seconds. A crashed leader is replaced after it. Default: 3. */
  readonly ttlSeconds?: number;
  /**
   * A whole number from 0 to 100. The leader hands over to an elector with a higher priority once that has been on
   * standby for `preemptDelayMs`. Default: 0.
   */
  readonly priority?: number;
  /**
   * How long an elector with a higher priority must be on standby without interruption before this one hands over to
   * it, in milliseconds. Default: 300000 (5 min).
   */
  readonly preemptDelayMs?: number;
  /**
   * Health check, `({ election, address, signal }) => …`, called every second. False or an error ends the leadership at
   * once, and so do three checks in a row that take longer than 1 s. After three good checks the elector is on standby
   * again.
   */
  readonly health?: HealthCheck;
  /**
   * Candidates that are not Herald's (`etcdctl elect`) can hold an election. True: this elector signs and names
   * them as leaders. False: clients learn that an unknown candidate holds it. All electors need the same value.
   * Default: false; with `insecure` they are always named.
   */
  readonly allowForeign?: boolean;
  /**
   * How long a planned change of leader waits for work in progress, in milliseconds: for the bodies of `leadership()`
   * loops, for guarded calls, and for a run that was told to stop. Default: 8000.
   */
  readonly stopTimeoutMs?: number;
  /**
   * On SIGTERM and SIGINT: lets the leader's work end, and then closes the elector, so that a successor leads within
   * milliseconds. A second signal skips the wait. Then the signal ends the process, unless the program listens for it
   * too: then the program must end itself. Default: true.
   */
  readonly handleSignals?: boolean;
  /**
   * Starts a small process that revokes the lease if this one crashes or is killed, so that a standby takes over
   * without waiting for `ttlSeconds`. Use it only if this process does the leader's work itself, because child
   * processes and services beside it can outlive it. Default: false.
   */
  readonly lastWill?: boolean;
  /**
   * Folder that records etcd's latest revision, so that a restarted elector notices if etcd's data was set back. It is
   * created if necessary, and electors may share it. Default: none.
   */
  readonly state?: string;
  /** Aborts the start. To stop the elector later, call `close`. */
  readonly signal?: AbortSignal;
  /** A pino logger. Default: none. */
  readonly logger?: Logger;
  /**
   * A registry of prom-client 14 or 15. It shows the metrics of `herald elector` until `close`, with this elector's id as
   * the label `elector`. Default: none.
   */
  readonly metrics?: MetricsRegistry;
  /** Called as records and members change; it must be quick and must not throw. */
  readonly observer?: MemberObserver;
}
