/** What `createElector` is given. `settings.ts` reads it. */
import type { MemberObserver } from '@herald/member';
import type { Logger } from '@herald/program/log';
import type { HealthCheck } from './campaign/health.ts';
import type { EtcdTls } from './etcd/channel.ts';
import type { EtcdUser } from './etcd/sign-in.ts';
import type { ProtectionOptions } from './protection.ts';

/** One election to campaign in. */
export interface ElectionOptions {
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
   * For `https`: accepted authorities, own certificate and key, as PEM texts. A function is called for each new
   * connection. Default: the files for etcd in the folder `keys`, else the authorities of the system.
   */
  readonly tls?: EtcdTls | (() => EtcdTls);
  /** Where etcd asks for a user. A function is called each time that etcd wants a password, and for a last will at each renewal. */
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
  /** URL or URLs of etcd, or more about it. Default: `http://127.0.0.1:2379`. */
  readonly etcd?: string | readonly string[] | EtcdOptions;
  /**
   * `host:port` to listen on, for other members and clients; port 0 takes a free one.
   * Default: `[::]:7400`, all addresses of IPv4 and IPv6; `127.0.0.1:7400` with `insecure`.
   */
  readonly listen?: string;
  /**
   * `host:port` where others reach it; the host may be `own-address`. Default: `listen`. Required where that is `0.0.0.0` or
   * `[::]` and others are on other machines.
   */
  readonly advertise?: string;
  /** `host:port` of some members to join. Electors of one election also find each other through etcd. */
  readonly join?: readonly string[];
  /** The elections lie in etcd under `PREFIX/CLUSTER/ELECTION/`. Default: `herald`. */
  readonly prefix?: string;
  /** How long its lease lives without a renewal, in whole seconds: how soon a crashed leader is replaced. Default: 3. */
  readonly ttlSeconds?: number;
  /**
   * The elector with the highest priority shall lead: others hand over to it when it has stood in line for
   * `preemptDelayMs`. A whole number from 0 to 100. Default: 0.
   */
  readonly priority?: number;
  /**
   * While this elector leads: how long one with a higher priority must have stood in line, without interruption, before
   * it takes over, in milliseconds. Default: 300000 (5 min).
   */
  readonly preemptDelayMs?: number;
  /**
   * Whether the service can lead in an election, `({ election, address, signal }) => …`; asked every second. False,
   * or an error, ends its leadership at once, and so do three answers in a row that take longer than 1 s. After
   * three good ones it stands in line again.
   */
  readonly health?: HealthCheck;
  /**
   * Candidates that are not Herald's (`etcdctl elect`) can hold an election. True: this elector signs and names
   * them as leaders. False: clients learn that an unknown candidate holds it. All electors need the same value.
   * Default: false; with `insecure` they are always named.
   */
  readonly allowForeign?: boolean;
  /**
   * On SIGTERM and SIGINT: closes the elector, so that a successor leads within milliseconds. Then the signal
   * ends the process, unless the program listens for it too: then the program must end itself. Default: true.
   */
  readonly handleSignals?: boolean;
  /**
   * What happens when this process is killed (`kill -9`, a crash, no memory left): a small process beside it
   * gives its leases back to etcd, so that a successor leads after some 60 ms instead of `ttlSeconds`. Only for a process
   * that does the leader's work itself: neither in child processes, which can outlive it, nor in a service beside it.
   * Default: false.
   */
  readonly lastWill?: boolean;
  /**
   * Folder in which it remembers how far etcd's history had come. A restart then notices when etcd's data was set back
   * meanwhile, e.g. with the disk of its machine. Made if it is not there; electors may share it. Default: none.
   */
  readonly state?: string;
  /** Ends the start. To end the elector later, call `close`. */
  readonly signal?: AbortSignal;
  /** A pino logger. Default: none. */
  readonly logger?: Logger;
  /** Called as records and members change; it must be quick and must not throw. */
  readonly observer?: MemberObserver;
}
