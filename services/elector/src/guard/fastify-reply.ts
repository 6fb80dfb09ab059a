/** The guard for a handler of Fastify, which answers through Node's response. */
import type { ServerResponse } from 'node:http';
import { callerIn } from '@herald/wire';
import { FencedError } from '../errors.ts';
import { GuardedCall, type CallGuard, type GuardedWork } from './guarded-call.ts';
import {
  endAfterUpload,
  refuse,
  sendAnswer,
  unknownOutcome,
  type HttpSettings,
} from './http-refusal.ts';
import { admit } from './middleware.ts';

/** The part of Fastify's `reply` that a guard uses. */
export interface GuardedReply {
  /** The response of `node:http` or `node:http2`. */
  readonly raw: { readonly headersSent: boolean };
  /** Sends the answer. */
  send(...payload: never[]): unknown;
  /** Waits until the answer has left. */
  then(fulfilled: () => void, rejected: (error: Error) => void): void;
}

export async function respondToReply<T>(
  guard: CallGuard,
  reply: GuardedReply,
  work: GuardedWork<T>,
  settings: HttpSettings,
): Promise<T> {
  const raw: unknown = reply.raw;
  const response = raw as ServerResponse;
  const request = response.req;
  const call = new GuardedCall(guard, 'promise');
  const state = endWaitAfterClose(reply, response, call);
  const send = senderOf(reply);
  if (!admit(guard, call, request, response, settings, send)) return reply as T;
  try {
    // As in Fastify, a function that returns neither a promise nor a value answers through `reply`, perhaps later.
    return await call.run((leadership) => {
      const result = work(leadership);
      return result === undefined ? (reply as T) : result;
    });
  } catch (error) {
    if (!(error instanceof FencedError) || state.isSent || response.headersSent) throw error;
    const refusal = error.wroteNothing && guard.refusal(callerIn(request.headers));
    if (refusal) refuse(guard, refusal, request, response, settings, send);
    else send(request, response, unknownOutcome);
    return reply as T;
  }
}

interface FullReply {
  readonly sent: boolean;
  code(status: number): { headers(headers: object): { send(body: string): unknown } };
}

/** Sends the guard's own answer through `reply`, so that it gets the headers of hooks, such as those of CORS. */
function senderOf(reply: GuardedReply & Partial<FullReply>): typeof sendAnswer {
  return (request, response, answer) => {
    // A hijacked reply sends nothing.
    if (reply.sent !== false) return sendAnswer(request, response, answer);
    const end = response.end.bind(response);
    response.end = (body?: unknown) => {
      response.end = end;
      endAfterUpload(request, response, (body ?? '') as string);
      return response;
    };
    reply.code?.(answer.status).headers(answer.headers).send(answer.body);
  };
}

/**
 * A handler that returns or awaits its `reply` waits until the response has ended. Fastify does not end a stream whose
 * caller has gone, so that promise would never settle. This ends the wait once the handler has sent its answer. Until
 * then the call counts as under the middleware, because the handler may answer through `raw`, or never.
 */
function endWaitAfterClose(
  reply: GuardedReply,
  response: ServerResponse,
  call: GuardedCall,
): { readonly isSent: boolean } {
  const state = { isSent: false, isClosed: false, waiting: [] as (() => void)[] };
  const resume = (): void => {
    if (!state.isClosed) return;
    if (state.isSent) for (const each of state.waiting.splice(0)) each();
    call.ignorePromise(state.waiting.length > 0 && !response.writableEnded);
  };
  const [send, then] = [reply.send.bind(reply), reply.then.bind(reply)];
  // See `onEventStream` for why these functions have names.
  const sending: GuardedReply['send'] = (...payload) => {
    state.isSent = true;
    resume();
    return send(...payload);
  };
  const waiting: GuardedReply['then'] = (fulfilled, rejected) => {
    then(fulfilled, rejected);
    state.waiting.push(fulfilled);
    resume();
  };
  const closed = (): void => {
    state.isClosed = true;
    resume();
  };
  reply.send = sending;
  reply.then = waiting;
  call.onClose = closed;
  return state;
}
