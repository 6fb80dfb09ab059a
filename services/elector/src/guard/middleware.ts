/**
 * The guard as a middleware of an HTTP server. It refuses a request before its handler runs, and otherwise reports the
 * request's end to `GuardedCall`. Server-sent events are its streams of answers.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { takeObject, takeWholeNumber, takeYesNo } from '@herald/core';
import { notLeaderHeaders, readCaller } from '@herald/wire';
import type { NotLeader } from '@herald/wire';
import { checked } from '../errors.ts';
import { GuardedCall } from './guarded-call.ts';
import type { Door } from './guarded-call.ts';

export interface GuardMiddlewareOptions {
  /** The status of a refusal, 400 to 599. HAProxy can repeat a request after 425. Default: 421. */
  readonly status?: number | undefined;
  /** Whether streams of server-sent events end when the leadership ends. Default: true. */
  readonly endStreams?: boolean | undefined;
}

/** Calls `next` if the request may begin. Otherwise it sends the refusal. */
export type GuardMiddleware = (
  request: IncomingMessage,
  response: ServerResponse,
  next: () => void,
) => void;

const misdirectedRequest = 421;

/** How long a refused caller may go on sending its request. */
const discardMs = 5_000;

export function guardMiddleware(door: Door, options: GuardMiddlewareOptions): GuardMiddleware {
  const { status, endStreams } = checked(() => {
    takeObject(options, 'options', 'an object such as { status: 425 }');
    const range = { min: 400, max: 599 };
    return {
      status: takeWholeNumber(options.status ?? misdirectedRequest, 'status', range),
      endStreams: takeYesNo(options.endStreams ?? true, 'endStreams'),
    };
  });
  return (request, response, next) => {
    const call = new GuardedCall(door);
    const refusal = call.begin(readCaller(request.headers));
    if (refusal !== undefined) {
      refuse(request, response, status, refusal);
      return;
    }
    onEventStream(response, () => {
      // After `end()` the handler's next write would be an uncaught error, and the caller would take the stream for complete.
      call.stream(endStreams ? () => response.destroy() : undefined);
    });
    onClose(request, response, () => {
      if (response.writableEnded) call.answer();
      else onLateEnd(response, () => call.answer());
      call.close();
    });
    next();
  };
}

/**
 * The connection ends with the refusal, because a proxy or a load balancer would keep it at this server. It stays open until
 * the request has been read: closing it earlier resets it, and then the caller cannot tell that nothing was done.
 */
function refuse(
  request: IncomingMessage,
  response: ServerResponse,
  status: number,
  refusal: NotLeader,
): void {
  const body = `this server does not lead ${refusal.election}\n`;
  response.writeHead(status, {
    ...notLeaderHeaders(refusal),
    'cache-control': 'no-store',
    'content-type': 'text/plain; charset=utf-8',
    'content-length': Buffer.byteLength(body),
    ...(request.httpVersionMajor === 1 && { connection: 'close' }),
  });
  if (request.complete) return void response.end(body);
  response.write(body);
  const end = (): void => {
    clearTimeout(limit);
    response.end();
  };
  const limit = setTimeout(end, discardMs).unref();
  request.once('end', end).resume();
}

/** Node has no event for the head of a response, and `getHeader` does not see what was passed to `writeHead`. */
function onEventStream(response: ServerResponse, then: () => void): void {
  const writeHead = response.writeHead.bind(response) as (...args: unknown[]) => ServerResponse;
  response.writeHead = (...args: unknown[]) => {
    const written = writeHead(...args);
    const type = contentTypeIn(args.at(-1)) ?? response.getHeader('content-type');
    if (typeof type === 'string' && /^text\/event-stream\b/i.test(type)) then();
    return written;
  };
}

/** @param headers An object, a list of pairs, or a list of names and values in turn. */
function contentTypeIn(headers: unknown): unknown {
  if (typeof headers !== 'object' || headers === null) return undefined;
  const list: unknown[] = Array.isArray(headers) ? headers : Object.entries(headers);
  const flat = Array.isArray(list[0]) ? list.flat() : list;
  const at = flat.findIndex((name, i) => i % 2 === 0 && /^content-type$/i.test(String(name)));
  return at < 0 ? undefined : flat[at + 1];
}

/** Pipelined responses that wait for their turn. Node does not tell them when their connection closes. */
const queuedBySocket = new WeakMap<Socket, Set<() => void>>();

/** Calls `then` once, when the response has been handed to the system or its connection is gone. */
function onClose({ socket }: IncomingMessage, response: ServerResponse, then: () => void): void {
  if (socket.destroyed) {
    then();
    return;
  }
  const queued = response.socket === null ? queuedOn(socket) : undefined;
  const closed = (): void => {
    response.off('close', closed);
    queued?.delete(closed);
    then();
  };
  response.on('close', closed);
  queued?.add(closed);
}

function queuedOn(socket: Socket): Set<() => void> {
  const known = queuedBySocket.get(socket);
  if (known !== undefined) return known;
  const queued = new Set<() => void>();
  queuedBySocket.set(socket, queued);
  socket.once('close', () => {
    for (const closed of queued) closed();
  });
  return queued;
}

/** A response without a connection emits no event when its handler ends it. */
function onLateEnd(response: ServerResponse, then: () => void): void {
  const end = response.end.bind(response) as (...args: unknown[]) => ServerResponse;
  response.end = (...args: unknown[]) => {
    then();
    return end(...args);
  };
}
