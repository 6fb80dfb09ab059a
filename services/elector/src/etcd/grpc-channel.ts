/**
 * One TCP connection to one etcd endpoint, shared with no other channel. The automatic behaviour of
 * etcd3 and grpc-js (retries, circuit breakers, connection sharing, redialling) is switched off, so
 * that the session makes these decisions.
 */
import { on, type EventEmitter } from 'node:events';
import { isIP } from 'node:net';
// Imported because an application's test may have mocked the global timer functions while it closes an elector.
import { setImmediate } from 'node:timers';
import {
  ChannelCredentials,
  InterceptingCall,
  status,
  type CallOptions,
  type Channel,
  type ClientOptions,
  type Interceptor,
} from '@grpc/grpc-js';
import { Etcd3, type IOptions, type IWatchCreateRequest, type IWatchResponse } from 'etcd3';
import { splitAddress } from '@herald/core';
import {
  dialTarget,
  findAddressesOption,
  openOwnedChannel,
  withoutAddressAsServerName,
} from '@herald/wire';
import { defaults, electorLimits } from '../config.ts';
import { ElectorError } from '../errors.ts';
import type {
  Dialling,
  EtcdChannel,
  EtcdTls,
  Method,
  OpenChannel,
  RequestOf,
  ResponseOf,
} from './channel.ts';

type FaultPolicy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;

const noopEvent = () => ({ dispose: () => undefined });

/**
 * Runs each call once. etcd3's default would repeat writes, and refuse calls for 5 s after three
 * errors.
 */
const noPolicy = {
  onSuccess: noopEvent,
  onFailure: noopEvent,
  execute: async (run, signal) => run({ signal: signal ?? new AbortController().signal }),
} as Omit<FaultPolicy, '_altReturn'> as FaultPolicy;

const channelOptions = {
  'grpc.enable_retries': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_channelz': 0,
  // An election must not depend on a web proxy that happens to be set in the environment.
  'grpc.enable_http_proxy': 0,
  'grpc.max_receive_message_length': electorLimits.answerBytesMax,
  // Ends a watch whose peer has vanished without closing the connection. etcd refuses pings more
  // often than every 5 s.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
} as const;

/** For `https://` endpoints, etcd3 uses Node's built-in CAs if it is given none. */
function credentialsOf(tls: EtcdTls | undefined): Pick<IOptions, 'credentials'> {
  const { ca, cert, key } = tls ?? {};
  if (ca === undefined && cert === undefined) return {};
  // Without a CA grpc-js uses Node's, although etcd3's type requires one.
  const rootCertificate = (ca === undefined ? undefined : Buffer.from(ca)) as Buffer;
  if (cert === undefined || key === undefined) return { credentials: { rootCertificate } };
  const [privateKey, certChain] = [Buffer.from(key), Buffer.from(cert)];
  return { credentials: { rootCertificate, privateKey, certChain } };
}

/** etcd3 strips the scheme and passes on the rest, so without a port gRPC would dial 443. */
function etcd3Target(endpoint: string): string {
  const { hostname, port, protocol } = new URL(endpoint);
  const address = `${hostname}:${port || (protocol === 'https:' ? 443 : 80)}`;
  return `${protocol}//${dialTarget(address)}`;
}

interface EtcdHost {
  readonly channelCredentials: unknown;
  channelOptions: ClientOptions;
  resetAllServices: () => void;
}

/** An etcd3 client that uses Herald's gRPC channels. etcd3 still creates the credentials. */
class EtcdClient extends Etcd3 {
  readonly #host: EtcdHost;
  readonly #closeServices: () => void;
  /** etcd3 opens one channel for each gRPC service. */
  readonly #channels: Channel[] = [];

  constructor(options: IOptions) {
    super(options);
    const [host] = (this.pool as unknown as { readonly hosts: readonly [EtcdHost] }).hosts;
    this.#host = host;
    // Disable `resetAllServices`, which would break the watch and all other calls. etcd3 invokes it after a timeout or
    // refusal (`withConnection` and `markFailed` in its `connection-pool.ts`).
    this.#closeServices = host.resetAllServices;
    host.resetAllServices = () => undefined;
    // If etcd3 uses another copy of grpc-js than Herald does, leave its channels as they are.
    if (!(host.channelCredentials instanceof ChannelCredentials)) return;
    withoutAddressAsServerName(host.channelCredentials);
    host.channelOptions = { ...host.channelOptions, channelFactoryOverride: this.#open };
  }

  override close(): void {
    // etcd3 would wait one second for each channel that is still connecting.
    for (const channel of this.#channels) channel.close();
    this.#host.resetAllServices = this.#closeServices;
    super.close();
  }

  readonly #open: typeof openOwnedChannel = (...options) => {
    const channel = openOwnedChannel(...options);
    this.#channels.push(channel);
    return channel;
  };
}

type Performers = {
  readonly [Of in Method]: (
    etcd: Etcd3,
    request: RequestOf<Of>,
    options: CallOptions,
  ) => Promise<ResponseOf<Of>>;
};

const performers: Performers = {
  authenticate: ({ auth }, request, options) => auth.authenticate(request, options),
  leaseGrant: ({ leaseClient }, request, options) => leaseClient.leaseGrant(request, options),
  leaseKeepAlive: renewOnce,
  leaseRevoke: ({ leaseClient }, request, options) => leaseClient.leaseRevoke(request, options),
  leaseTimeToLive: ({ leaseClient }, request, options) =>
    leaseClient.leaseTimeToLive(request, options),
  memberList: ({ cluster }, request, options) => cluster.memberList(request, options),
  status: ({ maintenance }, _, options) => maintenance.status(options),
  txn: ({ kv }, request, options) => kv.txn(request, options),
};

/**
 * Renews a lease on a new keep-alive stream, with one request, one response and a deadline. etcd3's `Lease` is not
 * used, because it renews automatically and notices a loss only after two TTLs of wall-clock time.
 */
async function renewOnce(
  { leaseClient }: Etcd3,
  request: RequestOf<'leaseKeepAlive'>,
  options: CallOptions,
): Promise<ResponseOf<'leaseKeepAlive'>> {
  const stream = await leaseClient.leaseKeepAlive(options);
  return new Promise<ResponseOf<'leaseKeepAlive'>>((resolve, reject) => {
    stream.on('data', resolve);
    stream.on('error', reject);
    stream.on('end', () => {
      reject(new ElectorError('ETCD_UNREACHABLE', 'etcd ended a renewal without an answer'));
    });
    stream.write(request);
  }).finally(() => {
    stream.end();
  });
}

/**
 * Adds the auth token to each call. The library etcd3 could sign in itself, but it would open an
 * extra connection and never close it, and it does not refresh the token for streams.
 */
function authTokenInterceptor(token: () => string): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, _, next) => {
        // Some etcd releases reject an `Authenticate` call that carries a token which they no longer know.
        const isSignIn = options.method_definition.path.endsWith('/Authenticate');
        if (!isSignIn && token() !== '') metadata.set('token', token());
        next(metadata, {
          // Change the text, because etcd3 retries immediately and for ever if it recognizes this
          // error.
          onReceiveStatus: (ended, pass) => {
            const details = ended.details.replace(/^etcdserver: (?=invalid auth token)/, '');
            pass({ ...ended, details });
          },
        });
      },
    });
}

/** Tracks running calls in `open`, and reports each finished call's remote IP address to `dialling`. */
function callTrackingInterceptor(
  open: Set<InterceptingCall>,
  dialling: Dialling | undefined,
): Interceptor {
  return (options, nextCall) => {
    const call: InterceptingCall = new InterceptingCall(nextCall(options), {
      start: (metadata, _, next) => {
        open.add(call);
        next(metadata, {
          onReceiveStatus: (ended, pass) => {
            open.delete(call);
            // A call that never got a connection has the channel's target as its peer.
            const { host } = splitAddress(call.getPeer());
            if (isIP(host) !== 0) dialling?.reached(host);
            pass(ended);
          },
        });
      },
    });
    return call;
  };
}

/**
 * If etcd resets a renewal, Node 20 reports that from inside its HTTP/2 library, and runs promise callbacks
 * there. To cancel another stream of the connection at that moment can block the process for ever, while
 * its memory grows. https://github.com/nodejs/node/issues/52952 has the same symptoms.
 */
function cancelInNextTurn(stream: { cancel(): void }): void {
  setImmediate(() => stream.cancel());
}

let connectionCount = 0;

class GrpcChannel implements EtcdChannel {
  readonly #etcd: Etcd3;
  readonly #streams = new Set<{ cancel(): void }>();
  readonly #calls = new Set<InterceptingCall>();
  #isClosed = false;

  constructor(...[endpoint, tls, token, dialling]: Parameters<OpenChannel>) {
    this.#etcd = new EtcdClient({
      hosts: etcd3Target(endpoint),
      faultHandling: { global: noPolicy, host: () => noPolicy },
      ...credentialsOf(tls),
      grpcOptions: {
        ...channelOptions,
        // This is a client option, which etcd3 passes on together with the channel options.
        interceptors: [
          callTrackingInterceptor(this.#calls, dialling),
          ...(token ? [authTokenInterceptor(token)] : []),
        ],
        [findAddressesOption]: dialling?.find,
        // grpc-js shares a TCP connection between channels with equal options. This made-up option
        // differs for each connection, so only this connection's KV and Watch channels share a TCP
        // connection.
        'herald.connection': ++connectionCount,
      },
    });
  }

  call<Of extends Method>(
    method: Of,
    request: RequestOf<Of>,
    timeoutMs: number,
  ): Promise<ResponseOf<Of>> {
    // eslint-disable-next-line no-restricted-properties -- gRPC takes a point in time, and makes a timer of it
    return performers[method](this.#etcd, request, { deadline: Date.now() + timeoutMs });
  }

  async *watch(
    requests: readonly IWatchCreateRequest[],
    signal: AbortSignal,
  ): AsyncGenerator<IWatchResponse, void, undefined> {
    const stream = await this.#etcd.watchClient.watch();
    // This listener is never removed, because a cancelled stream emits an error after the other
    // listeners are gone.
    stream.on('error', () => undefined);
    if (this.#isClosed) cancelInNextTurn(stream);
    else this.#streams.add(stream);
    try {
      const answers = on(stream as unknown as EventEmitter, 'data', { signal, close: ['end'] });
      for (const request of requests) stream.write({ create_request: request });
      for await (const [answer] of answers as AsyncIterable<[IWatchResponse]>) {
        if (!this.#isClosed) yield answer;
      }
    } finally {
      this.#streams.delete(stream);
      cancelInNextTurn(stream);
    }
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const stream of this.#streams) cancelInNextTurn(stream);
    this.#streams.clear();
    // A stream releases its connection one event loop iteration after it was cancelled. Only then can the connection be
    // closed without delay.
    setImmediate(() => setImmediate(() => this.#etcd.close()));
    // Cancel the remaining calls. A renewal may wait for a whole lease TTL, and would keep the socket and the process
    // alive.
    setTimeout(() => {
      for (const call of this.#calls) call.cancelWithStatus(status.CANCELLED, 'connection dropped');
    }, defaults.etcdCallTimeoutMs).unref();
  }
}

export const openGrpcChannel: OpenChannel = (...options) => new GrpcChannel(...options);
