/**
 * A grpc-js server that limits the bytes of unary responses that clients have not read yet. Unread responses stay in
 * memory, and a client that reads nothing can keep sending requests. Streaming handlers set their own limits.
 *
 * Rule P6.5: Unread answers are bounded: 4 MB per connection, and 64 MB in total. A caller that reads nothing for 30 s
 * is disconnected. Members are listed in pages of at most 500.
 */
import type { EventEmitter } from 'node:events';
import {
  Server,
  status,
  type deserialize,
  type handleUnaryCall,
  type Metadata,
  type sendUnaryData,
  type serialize,
  type ServerOptions,
  type ServerUnaryCall,
  type UntypedHandleCall,
} from '@grpc/grpc-js';
import { toServiceError } from '@herald/wire';
import { serverError } from '../base/refusals.ts';

export interface ResponseLimits {
  /** The limit on unread response bytes per connection. A single response may exceed it. */
  readonly connectionBytesMax: number;
  /** The limit on unread response bytes across all connections. */
  readonly bytesMax: number;
  /** A client that has not read a response within this time is disconnected, to free the buffered data. */
  readonly readTimeoutMs: number;
}

/**
 * For scale: a `ListMembers` page is usually 50 kB and at most about 300 kB, and a `GetLeader` response is under 1 kB.
 */
const defaults: ResponseLimits = {
  connectionBytesMax: 4_000_000,
  bytesMax: 64_000_000,
  readTimeoutMs: 30_000,
};

/**
 * How long streams may take to end when the member stops. The wait lets each stream send a last
 * message that says why it ends.
 */
const drainTimeoutMs = 1_500;

export class ResponseLimitingServer extends Server {
  readonly #bounds: ResponseLimits;
  readonly #disconnect: (peer: string) => void;

  readonly #unreadBytesByPeer = new Map<string, number>();
  #unreadBytes = 0;
  #openStreamCount = 0;
  #onStreamsEnded: (() => void) | undefined;

  /** @param disconnect Closes a client's connection, given the address from `call.getPeer()`. */
  constructor(
    options: ServerOptions,
    disconnect: (peer: string) => void,
    bounds: Partial<ResponseLimits> = {},
  ) {
    super(options);
    this.#disconnect = disconnect;
    this.#bounds = { ...defaults, ...bounds };
  }

  get unreadBytes(): number {
    return this.#unreadBytes;
  }

  /** `addService` calls this for each method. Answers are encoded here because their size has to be known. */
  override register<Request, Answer>(
    path: string,
    handler: UntypedHandleCall,
    encode: serialize<Answer>,
    decode: deserialize<Request>,
    type: string,
  ): boolean {
    if (type !== 'unary') {
      return super.register(path, this.#countStreams(handler), encode, decode, type);
    }
    const unaryHandler = handler as handleUnaryCall<unknown, Answer>;
    const limitedHandler: handleUnaryCall<unknown, Buffer> = (call, callback) => {
      unaryHandler(call, (error, value, trailer) => {
        if (error !== null) callback(error, null, trailer);
        else this.#send(call, () => encode(value as Answer), callback, trailer);
      });
    };
    return super.register(path, limitedHandler, (bytes) => bytes, decode, type);
  }

  /**
   * Node 24 and later cancel the calls of a connection that closes. So the streams must end, and
   * send their status, before the connection closes.
   */
  override tryShutdown(callback: (error?: Error) => void): void {
    this.#onStreamsEnded = () => {
      super.tryShutdown(callback);
    };
    if (this.#openStreamCount === 0) this.#onStreamsEnded();
  }

  #countStreams(handler: UntypedHandleCall): UntypedHandleCall {
    // This assumes a handler without a callback. Among streaming methods, only client-streaming handlers take a
    // callback, and Herald has none.
    const serve = handler as (call: EventEmitter) => void;
    const countingHandler: typeof serve = (call) => {
      this.#openStreamCount++;
      call.once('cancelled', () => {
        // Deferred, because grpc-js sends the stream's status at the end of this event loop iteration.
        if (--this.#openStreamCount === 0) setImmediate(() => this.#onStreamsEnded?.());
      });
      serve(call);
    };
    return countingHandler;
  }

  #send(
    call: ServerUnaryCall<unknown, Buffer>,
    encode: () => Buffer,
    callback: sendUnaryData<Buffer>,
    trailer: Metadata | undefined,
  ): void {
    if (call.cancelled) return;
    let bytes: Buffer;
    try {
      bytes = encode();
    } catch (error) {
      callback(toServiceError(error));
      return;
    }
    const peer = call.getPeer();
    const { byteLength } = bytes;
    if (!this.#hasRoomFor(byteLength, peer)) {
      callback(serverError(status.RESOURCE_EXHAUSTED, 'too many answers wait to be read'));
      return;
    }
    this.#addUnread(peer, byteLength);
    const timeout = setTimeout(() => {
      this.#disconnect(peer);
    }, this.#bounds.readTimeoutMs).unref();
    // grpc-js emits `cancelled` whenever a call ends, whether the answer has been read or not.
    call.once('cancelled', () => {
      clearTimeout(timeout);
      this.#addUnread(peer, -byteLength);
    });
    callback(null, bytes, trailer);
  }

  #hasRoomFor(bytes: number, peer: string): boolean {
    const { bytesMax, connectionBytesMax } = this.#bounds;
    const peerUnreadBytes = this.#unreadBytesByPeer.get(peer) ?? 0;
    if (peerUnreadBytes > 0 && peerUnreadBytes + bytes > connectionBytesMax) return false;
    return this.#unreadBytes + bytes <= bytesMax;
  }

  #addUnread(peer: string, bytes: number): void {
    this.#unreadBytes += bytes;
    const peerUnreadBytes = (this.#unreadBytesByPeer.get(peer) ?? 0) + bytes;
    if (peerUnreadBytes > 0) this.#unreadBytesByPeer.set(peer, peerUnreadBytes);
    else this.#unreadBytesByPeer.delete(peer);
  }
}

/** Stops accepting calls. Resolves when all streams have ended, or after `timeoutMs`. */
export function drain(server: Server, timeoutMs = drainTimeoutMs): Promise<void> {
  return new Promise((resolve) => {
    const timeoutTimer = setTimeout(resolve, timeoutMs);
    server.tryShutdown(() => {
      clearTimeout(timeoutTimer);
      resolve();
    });
  });
}
