/**
 * Sends the addresses of leaders to any gRPC client by xDS, gRPC's discovery protocol. One stream serves all
 * elections that a client follows.
 */
import type { Server, ServerInterceptingCall } from '@grpc/grpc-js';
import { nodeWatchesMax, stoppingError, tooManyError } from '@herald/member';
import type { RequestAddresses } from '@herald/program';
import {
  addDiscoveryService,
  toServiceError,
  type DiscoveryCall,
  type IncomingDiscoveryRequest,
  type ResourceKind,
} from '@herald/wire';
import { LeaderEndpoints, type LeaderSource } from './leader-endpoints.ts';
import { Subscriptions } from './subscriptions.ts';

export interface DiscoveryOptions {
  /** The limit on the number of streams plus the number of elections that they follow. */
  readonly watchesMax?: number | undefined;
  readonly endpointsSent?: (() => void) | undefined;
  /**
   * When this signal aborts, all streams are ended. They never end by themselves, so a stopping
   * server would otherwise wait for them.
   */
  readonly closing: AbortSignal;
}

export function addDiscovery(
  server: Server,
  member: LeaderSource,
  { closing, endpointsSent, watchesMax = nodeWatchesMax }: DiscoveryOptions,
): void {
  const endpoints = new LeaderEndpoints(member);
  const quota: WatchQuota = { taken: 0, max: watchesMax };
  addDiscoveryService(server, (call) => {
    const stop = (): void => void call.emit('error', stoppingError);
    closing.addEventListener('abort', stop);
    const stream = new DiscoveryStream(call, endpoints, quota, endpointsSent);
    // grpc-js emits this at every end of a call.
    call.on('cancelled', () => {
      closing.removeEventListener('abort', stop);
      stream.release();
    });
    if (closing.aborted) stop();
  });
}

/** grpc-js shows the local address only to interceptors, whose call is a private field of this one. */
function requestAddressesOf(call: DiscoveryCall): RequestAddresses {
  const inner = (call as unknown as { readonly call?: Partial<ServerInterceptingCall> }).call;
  return inner?.getConnectionInfo?.() ?? {};
}

/** The number of watches, shared by all streams. */
interface WatchQuota {
  taken: number;
  readonly max: number;
}

class DiscoveryStream {
  readonly #call: DiscoveryCall;
  readonly #requestAddresses: RequestAddresses;
  readonly #endpoints: LeaderEndpoints;
  readonly #quota: WatchQuota;
  readonly #endpointsSent: (() => void) | undefined;
  readonly #subscriptions = new Subscriptions();
  readonly #unfollow = new Map<string, () => void>();
  /**
   * The kinds of resources to send as soon as the client has read the last answer. A slow client
   * therefore skips outdated answers.
   */
  readonly #due = new Set<ResourceKind>();
  #isWriting = false;
  #reserved = 0;

  constructor(
    call: DiscoveryCall,
    endpoints: LeaderEndpoints,
    quota: WatchQuota,
    endpointsSent?: () => void,
  ) {
    this.#call = call;
    this.#requestAddresses = requestAddressesOf(call);
    this.#endpoints = endpoints;
    this.#quota = quota;
    this.#endpointsSent = endpointsSent;
    if (!this.#reserve(1)) return;
    call.on('data', (request: IncomingDiscoveryRequest) => {
      this.#receive(request);
    });
    call.on('end', () => call.end());
  }

  release(): void {
    this.#follow(new Set());
    this.#reserve(0);
  }

  #receive(request: IncomingDiscoveryRequest): void {
    if (request.kind === 'malformed') {
      this.#call.emit('error', toServiceError(request.error));
      return;
    }
    const { wanted } = request;
    if (wanted === undefined || !this.#subscriptions.update(wanted, request)) return;
    if (wanted === 'endpoints') {
      const names = this.#subscriptions.names(wanted);
      if (!this.#reserve(1 + names.size)) return;
      this.#follow(names);
    }
    this.#answer(wanted);
  }

  /** Sets the number of watches of this stream. Ends the stream if there are too many. */
  #reserve(watches: number): boolean {
    const { max, taken } = this.#quota;
    const all = taken - this.#reserved + watches;
    if (watches > this.#reserved && all > max) {
      this.#call.emit('error', tooManyError('watches', max));
      return false;
    }
    this.#quota.taken = all;
    this.#reserved = watches;
    return true;
  }

  #follow(names: ReadonlySet<string>): void {
    for (const [name, unfollow] of this.#unfollow) {
      if (names.has(name)) continue;
      unfollow();
      this.#unfollow.delete(name);
    }
    const changed = (): void => {
      this.#answer('endpoints');
    };
    for (const name of names) {
      if (!this.#unfollow.has(name))
        this.#unfollow.set(name, this.#endpoints.follow(name, changed));
    }
  }

  #answer(kind: ResourceKind): void {
    this.#due.add(kind);
    this.#write();
  }

  #write(): void {
    if (this.#isWriting || this.#call.writableEnded) return;
    for (const kind of this.#due) {
      this.#due.delete(kind);
      const answer = this.#subscriptions.answer(kind, (name) =>
        this.#endpoints.of(name, this.#requestAddresses),
      );
      if (answer === undefined) continue;
      this.#isWriting = true;
      if (kind === 'endpoints') this.#endpointsSent?.();
      this.#call.write(answer, () => {
        this.#isWriting = false;
        this.#write();
      });
      return;
    }
  }
}
