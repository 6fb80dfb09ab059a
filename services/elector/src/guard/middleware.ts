/**
 * The guard as a middleware of an HTTP server. It refuses a request before its handler runs, and
 * otherwise reports the request's end to `GuardedCall`. Server-sent events and upgraded connections
 * are treated as response streams.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { takeObject, takeWholeNumber, takeBoolean } from '@herald/core';
import { callerIn, hasDialled, notLeaderHeaders, type NotLeader } from '@herald/wire';
import { checked } from '../errors.ts';
import { GuardedCall, type CallGuard } from './guarded-call.ts';
import {
  endConnection,
  isArriving,
  isUpgraded,
  listenersOf,
  onClose,
  onEventStream,
  onLateEnd,
  socketOf,
} from './http-exchange.ts';
import { eventStream, upgradedStream } from './http-stream.ts';
import type { Connection } from './late-output.ts';
import type { ResponseStream } from '../term/stream-ending.ts';

export interface GuardMiddlewareOptions {
  /**
   * The HTTP status of a refusal, 400 to 599. With 425, HAProxy can retry the request. Default:
   * 421.
   */
  readonly status?: number | undefined;
  /** Whether WebSockets and streams of server-sent events end when the leadership ends. Default: true. */
  readonly endStreams?: boolean | undefined;
}

/** Calls `next` if the request may begin. Otherwise it sends the refusal. */
export type GuardMiddleware = (
  request: IncomingMessage,
  response: ServerResponse,
  next: () => void,
) => void;

const misdirectedRequest = 421;

/** How long a refused caller may keep sending its request. */
const discardMs = 5_000;

export function guardMiddleware(
  guard: CallGuard,
  options: GuardMiddlewareOptions,
): GuardMiddleware {
  const { status, endStreams } = checked(() => {
    takeObject(options, 'options', 'an object such as { status: 425 }');
    const range = { min: 400, max: 599 };
    return {
      status: takeWholeNumber(options.status ?? misdirectedRequest, 'status', range),
      endStreams: takeBoolean(options.endStreams ?? true, 'endStreams'),
    };
  });
  return (request, response, next) => {
    const call = new GuardedCall(guard);
    const caller = callerIn(request.headers);
    const refusal = call.begin(caller);
    if (refusal !== undefined) {
      const address = caller && guard.addressMeantBy(caller);
      const isDirect = address !== undefined && hasDialled(request.headers, address);
      refuse(request, response, refusal, { status, isDirect });
      return;
    }
    const stream = (toEnd: (() => ResponseStream) | undefined): void =>
      call.stream(endStreams ? toEnd : undefined);
    const socket = socketOf(request, response);
    const serverListeners = listenersOf(response, 'finish');
    let isClosed = false;
    let tellStream: (() => void) | undefined;
    const connection = (): Connection => ({
      serverListeners,
      closed: isClosed ? Promise.resolve() : new Promise((resolve) => (tellStream = resolve)),
    });
    if (isUpgraded(request))
      stream(socket === null ? undefined : () => upgradedStream(socket, connection()));
    else
      onEventStream(response, (isWriting) =>
        stream(() => eventStream(request, response, isWriting, connection())),
      );
    onClose(request, response, () => {
      isClosed = true;
      tellStream?.();
      if (response.writableEnded) call.answer();
      else onLateEnd(response, () => call.answer());
      call.close();
    });
    next();
  };
}

/**
 * Closes the connection after the refusal, because a proxy or a load balancer would otherwise keep
 * using this server. The request is read to its end first. Closing earlier would reset the
 * connection, and the caller could not tell that nothing was done.
 *
 * A direct caller keeps its connection, because it moves to the successor by itself. Its retries
 * would otherwise queue at the listener, from which a busy Node process accepts one connection in a
 * turn. If a balancer hides behind the published address, the caller's next request names the
 * successor's leadership, and that refusal closes the connection.
 */
function refuse(
  request: IncomingMessage,
  response: ServerResponse,
  refusal: NotLeader,
  { status, isDirect }: { readonly status: number; readonly isDirect: boolean },
): void {
  const body = `this server does not lead ${refusal.election}\n`;
  response.writeHead(status, {
    ...notLeaderHeaders(refusal),
    'cache-control': 'no-store',
    'content-type': 'text/plain; charset=utf-8',
    'content-length': Buffer.byteLength(body),
    ...(request.httpVersionMajor === 1 && !isDirect && { connection: 'close' }),
  });
  if (!isArriving(request)) {
    endConnection(request, response, body);
    return;
  }
  response.write(body);
  const end = (): void => {
    clearTimeout(limit);
    response.end();
  };
  const limit = setTimeout(end, discardMs).unref();
  request.once('end', end).resume();
}
