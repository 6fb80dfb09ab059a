/**
 * The wire to one endpoint of etcd: its requests and answers, and no decision. `grpc-channel.ts` is the real one, and the
 * simulator has one that leads to a model of etcd.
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

/** PEM texts. */
export interface EtcdTls {
  /** Authorities that may have signed etcd's certificate; those of the system when absent. */
  readonly ca?: string | undefined;
  /** What etcd is shown when it asks for a certificate, with its key; both or none. */
  readonly cert?: string | undefined;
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
  /** Answers to watches that share a stream. Ends when etcd ends the stream, and throws when it breaks or `signal` aborts. */
  watch(
    requests: readonly IWatchCreateRequest[],
    signal: AbortSignal,
  ): AsyncIterable<IWatchResponse>;
  /** Breaks its watches. Calls under way end by their own deadlines. */
  close(): void;
}

/**
 * Makes a channel, which connects when it is first used.
 *
 * @param token Asked for each call; undefined where there is no user.
 */
export type OpenChannel = (
  endpoint: string,
  tls: EtcdTls | undefined,
  token: (() => string) | undefined,
) => EtcdChannel;
