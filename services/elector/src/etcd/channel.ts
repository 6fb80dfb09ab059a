/**
 * The transport to one etcd endpoint. It only carries requests and answers, and makes no decisions.
 * `grpc-channel.ts` is the real implementation, and the simulator has one that talks to a model of
 * etcd.
 */
import type {
  IAuthenticateRequest,
  IAuthenticateResponse,
  ILeaseGrantRequest,
  ILeaseGrantResponse,
  ILeaseKeepAliveRequest,
  ILeaseKeepAliveResponse,
  ILeaseRevokeRequest,
  ILeaseRevokeResponse,
  ILeaseTimeToLiveRequest,
  ILeaseTimeToLiveResponse,
  IMemberListResponse,
  IStatusResponse,
  ITxnRequest,
  ITxnResponse,
  IWatchCreateRequest,
  IWatchResponse,
} from 'etcd3';
import type { FindAddresses } from '@herald/wire/look-up-host';

/** Certificates for the connection to etcd, as PEM text. */
export interface EtcdTls {
  /** The CAs to trust for etcd's certificate. Default: the built-in CAs of Node.js. */
  readonly ca?: string | undefined;
  /**
   * The client certificate, for an etcd that requires one. Give both `cert` and `key`, or neither.
   */
  readonly cert?: string | undefined;
  /** The private key of the client certificate. */
  readonly key?: string | undefined;
}

/** Each call that an elector makes, with its request and its answer. */
interface Calls {
  readonly authenticate: [IAuthenticateRequest, IAuthenticateResponse];
  readonly leaseGrant: [ILeaseGrantRequest, ILeaseGrantResponse];
  readonly leaseKeepAlive: [ILeaseKeepAliveRequest, ILeaseKeepAliveResponse];
  readonly leaseRevoke: [ILeaseRevokeRequest, ILeaseRevokeResponse];
  readonly leaseTimeToLive: [ILeaseTimeToLiveRequest, ILeaseTimeToLiveResponse];
  readonly memberList: [object, IMemberListResponse];
  readonly status: [object, IStatusResponse];
  readonly txn: [ITxnRequest, ITxnResponse];
}

export type Method = keyof Calls;
export type RequestOf<Of extends Method> = Calls[Of][0];
export type ResponseOf<Of extends Method> = Calls[Of][1];

export interface EtcdChannel {
  /** Sends the request once. Errors have the text that etcd3 gives them: see `etcd-errors.ts`. */
  call<Of extends Method>(
    method: Of,
    request: RequestOf<Of>,
    timeoutMs: number,
  ): Promise<ResponseOf<Of>>;
  /**
   * Yields the responses of several watches that share one stream. Ends when etcd ends the stream,
   * and throws when the stream breaks or `signal` aborts.
   */
  watch(
    requests: readonly IWatchCreateRequest[],
    signal: AbortSignal,
  ): AsyncIterable<IWatchResponse>;
  /** Closes the channel and breaks its watches. Calls in progress get at most 2 s more. */
  close(): void;
}

/** Chooses the IP addresses to dial for an endpoint's host name, and is notified of the address that was used. */
export interface Dialling {
  readonly find: FindAddresses;
  /** Called with the remote IP address of each completed call. */
  reached(address: string): void;
}

/**
 * Makes a channel, which connects when it is first used.
 *
 * @param token Called for each request; undefined if no user is configured.
 */
export type OpenChannel = (
  endpoint: string,
  tls: EtcdTls | undefined,
  token: (() => string) | undefined,
  dialling?: Dialling,
) => EtcdChannel;
