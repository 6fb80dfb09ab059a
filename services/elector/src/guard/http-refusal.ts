/** The options of the guard in HTTP, and its refusal. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { takeObject, takeWholeNumber, takeBoolean } from '@herald/core';
import { callerIn, hasDialled, notLeaderHeaders, type NotLeader } from '@herald/wire';
import { checked } from '../errors.ts';
import type { CallGuard } from './guarded-call.ts';
import { endConnection, isArriving } from './http-exchange.ts';

export interface GuardMiddlewareOptions {
  /**
   * The HTTP status of a refusal, 400 to 599. With 425, HAProxy can retry the request. Default:
   * 421.
   */
  readonly status?: number | undefined;
  /** Whether WebSockets and streams of server-sent events end when the leadership ends. Default: true. */
  readonly endStreams?: boolean | undefined;
}

export interface HttpSettings {
  readonly status: number;
  readonly endStreams: boolean;
}

const misdirectedRequest = 421;

/** How long a refused caller may keep sending its request. */
export const discardMs = 5_000;

export function takeHttpSettings(options: GuardMiddlewareOptions): HttpSettings {
  return checked(() => {
    takeObject(options, 'options', 'an object such as { status: 425 }');
    const range = { min: 400, max: 599 };
    return {
      status: takeWholeNumber(options.status ?? misdirectedRequest, 'status', range),
      endStreams: takeBoolean(options.endStreams ?? true, 'endStreams'),
    };
  });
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
export function refusalOf(
  guard: CallGuard,
  refusal: NotLeader,
  asked: IncomingMessage['headers'],
  mayClose: boolean,
): { readonly body: string; readonly headers: Record<string, string> } {
  const caller = callerIn(asked);
  const address = caller && guard.addressMeantBy(caller);
  const isDirect = address !== undefined && hasDialled(asked, address);
  const body = `this server does not lead ${refusal.election}\n`;
  const headers = {
    ...notLeaderHeaders(refusal),
    'cache-control': 'no-store',
    'content-type': 'text/plain; charset=utf-8',
    'content-length': String(Buffer.byteLength(body)),
    ...(mayClose && !isDirect && { connection: 'close' }),
  };
  return { body, headers };
}

export function refuse(
  guard: CallGuard,
  refusal: NotLeader,
  request: IncomingMessage,
  response: ServerResponse,
  { status }: HttpSettings,
): void {
  const { body, headers } = refusalOf(
    guard,
    refusal,
    request.headers,
    request.httpVersionMajor === 1,
  );
  response.writeHead(status, headers);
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
