/**
 * The guard as a middleware of an HTTP server. It refuses a request before its handler runs, and
 * otherwise reports the request's end to `GuardedCall`. Server-sent events and upgraded connections
 * are treated as response streams.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { Stream } from 'node:stream';
import { callerIn, type NotLeader } from '@herald/wire';
import { GuardedCall, type CallGuard } from './guarded-call.ts';
import {
  isReading,
  isUpgraded,
  listenersOf,
  onClose,
  onEventStream,
  onLateEnd,
  socketOf,
} from './http-exchange.ts';
import { refuse, type HttpSettings } from './http-refusal.ts';
import { eventStream, upgradedStream } from './http-stream.ts';
import type { Connection } from './late-output.ts';
import type { ResponseStream } from '../term/stream-ending.ts';

/** Calls `next` if the request may begin. Otherwise it sends the refusal. */
export type GuardMiddleware = (
  request: IncomingMessage,
  response: ServerResponse,
  next: () => void,
) => void;

type RoutedRequest = IncomingMessage & { readonly originalUrl?: string };

export function guardMiddleware(guard: CallGuard, settings: HttpSettings): GuardMiddleware {
  return (request, response, next) => {
    const call = new GuardedCall(guard);
    const refusal = admit(call, request, response, settings);
    if (refusal !== undefined) {
      refuse(guard, refusal, request, response, settings);
      return;
    }
    // `response.end(await work())` looks up `end` before its caller can leave, so replacing it only then is too late.
    // A test's mock keeps its own `end`, on which the test may assert.
    if (response instanceof Stream) onLateEnd(response, () => call.answerIfClosed());
    next();
  };
}

/** Begins `call`, and reports the end of the exchange to it. Returns the refusal if it may not begin. */
export function admit(
  call: GuardedCall,
  request: IncomingMessage,
  response: ServerResponse,
  settings: HttpSettings,
): NotLeader | undefined {
  const isWaiting = (): boolean => !isReading(request.method) && !response.headersSent;
  // Express removes a router's own path from `url`.
  const { method = '', url = '', originalUrl = url } = request as RoutedRequest;
  const refusal = call.begin(callerIn(request.headers), isWaiting, `${method} ${originalUrl}`);
  if (refusal !== undefined) return refusal;
  const stream = (toEnd: (() => ResponseStream) | undefined, isWork = false): void =>
    call.stream(settings.endStreams ? toEnd : undefined, isWork);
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
      stream(() => eventStream(request, response, isWriting, connection()), !isReading(method)),
    );
  onClose(request, response, () => {
    isClosed = true;
    tellStream?.();
    if (response.writableEnded) call.answer();
    else onLateEnd(response, () => call.answer());
    call.close();
  });
  return undefined;
}
