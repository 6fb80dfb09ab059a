/**
 * Inspects, watches and ends HTTP exchanges for the guard. Where Node emits no event, this patches
 * the response's `writeHead` or `end`. Fields may be missing, because `fastify.inject()` and
 * `injectWS()` make requests that only resemble Node's.
 */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

type AnyRequest = Partial<IncomingMessage> & { readonly upgrade?: boolean };

/**
 * Upgrades that clients merely offer with ordinary requests. A server may ignore the offer and send
 * an ordinary response.
 */
const offers = /^(h2c|TLS\/)/i;

/** Whether Node has passed the connection to an `upgrade` or `connect` listener, and will not close it any more. */
function isDetached({ headers, upgrade }: AnyRequest): boolean {
  return upgrade ?? headers?.upgrade !== undefined;
}

/**
 * Whether the connection continues in another protocol, such as WebSocket, so that no response will
 * end it.
 */
export function isUpgraded(request: AnyRequest): boolean {
  return isDetached(request) && !offers.test(request.headers?.upgrade ?? '');
}

/** Whether the method changes nothing, as in a long poll. */
export function isReading(method: string | undefined): boolean {
  return method === 'GET' || method === 'HEAD';
}

export function isEventStream(contentType: unknown): boolean {
  return typeof contentType === 'string' && /^text\/event-stream\b/i.test(contentType);
}

export function isArriving(request: AnyRequest): boolean {
  return request.complete === false && request.readableEnded !== true && !isDetached(request);
}

/** Sends the last response of a connection. */
export function endConnection(request: AnyRequest, response: ServerResponse, body: string): void {
  const socket = isDetached(request) ? response.socket : null;
  // Node has removed its own listener, so a reset by the caller would be an uncaught error.
  socket?.on('error', () => socket.destroy());
  response.end(body);
  socket?.end(() => socket.destroy());
}

export function listenersOf(stream: Partial<EventEmitter>, event: string): readonly (() => void)[] {
  return (stream.rawListeners?.(event) ?? []) as (() => void)[];
}

/** Whether the first argument of `write` or `end` has any bytes. */
export function hasBytes(given: unknown): boolean {
  return ArrayBuffer.isView(given)
    ? given.byteLength > 0
    : typeof given === 'string' && given !== '';
}

/** The connection of a request. A request that a test injects may have none. */
export function socketOf(request: AnyRequest, response: ServerResponse): Socket | null {
  return request.socket ?? response.socket;
}

/**
 * Wraps `writeHead` to detect server-sent events. Node emits no event when the headers are written,
 * and `getHeader` does not see those that were passed to `writeHead`.
 *
 * @param then Called for an event stream. Its `isWriting` returns true only during that call, and only if
 *   the handler's first `write` may have caused it, because Node then calls `writeHead` itself.
 */
export function onEventStream(
  response: ServerResponse,
  then: (isWriting: () => boolean) => void,
): void {
  const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => ServerResponse;
  // V8 puts a function that is assigned directly to a property into the old generation, from where
  // it would keep each request alive until a full collection.
  const watching = (...args: unknown[]): ServerResponse => {
    const written = writeHead(...args);
    const type = contentTypeIn(args.at(-1)) ?? response.getHeader('content-type');
    // Node passes only the status if it sends the headers by itself.
    let isWriting = args.slice(1).every((each) => each === undefined);
    if (isEventStream(type)) then(() => isWriting);
    isWriting = false;
    return written;
  };
  response.writeHead = watching;
}

/** @param headers An object, a list of pairs, or a list of names and values in turn. */
function contentTypeIn(headers: unknown): unknown {
  if (typeof headers !== 'object' || headers === null) return undefined;
  const list: unknown[] = Array.isArray(headers) ? headers : Object.entries(headers);
  const flat = Array.isArray(list[0]) ? list.flat() : list;
  const at = flat.findIndex((name, i) => i % 2 === 0 && /^content-type$/i.test(String(name)));
  return at < 0 ? undefined : flat[at + 1];
}

/**
 * Listeners for the responses that emit no `close` when their connection closes: queued pipelined
 * responses, and responses to an upgrade.
 */
const closeListenersBySocket = new WeakMap<Socket, Set<() => void>>();

/** Calls `then` once, when the response has been handed to the system or its connection is gone. */
export function onClose(request: AnyRequest, response: ServerResponse, then: () => void): void {
  const socket = socketOf(request, response);
  if (socket?.destroyed === true) {
    then();
    return;
  }
  const emitsClose = response.socket !== null && !isDetached(request);
  const listeners = emitsClose || socket === null ? undefined : closeListenersOf(socket);
  const closed = (): void => {
    response.off('close', closed).off('finish', closed);
    listeners?.delete(closed);
    then();
  };
  response.on('close', closed);
  if (isDetached(request)) response.on('finish', closed);
  listeners?.add(closed);
}

function closeListenersOf(socket: Socket): Set<() => void> {
  const known = closeListenersBySocket.get(socket);
  if (known !== undefined) return known;
  const listeners = new Set<() => void>();
  closeListenersBySocket.set(socket, listeners);
  socket.once('close', () => {
    for (const closed of listeners) closed();
  });
  return listeners;
}

/** A response without a connection emits no event when its handler ends it. */
export function onLateEnd(response: ServerResponse, then: () => void): void {
  const end = response.end.bind(response) as (...args: unknown[]) => ServerResponse;
  const ending = (...args: unknown[]): ServerResponse => {
    then();
    return end(...args);
  };
  response.end = ending;
}
