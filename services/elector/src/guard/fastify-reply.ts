/** The guard for a handler of Fastify, which answers through Node's response. */
import type { OutgoingHttpHeaders, ServerResponse } from 'node:http';
import { callerIn } from '@herald/wire';
import { FencedError } from '../errors.ts';
import { GuardedCall, type CallGuard, type GuardedWork } from './guarded-call.ts';
import { refuse, type HttpSettings } from './http-refusal.ts';
import { admit } from './middleware.ts';

/** The part of Fastify's `reply` that a guard uses. */
export interface GuardedReply {
  /** The response of `node:http` or `node:http2`. */
  readonly raw: { readonly headersSent: boolean };
  /** Sends the answer. */
  send(...payload: never[]): unknown;
  /** Waits until the response has been sent. */
  then(fulfilled: () => void, rejected: (error: Error) => void): void;
}

export async function respondToReply<T>(
  guard: CallGuard,
  reply: GuardedReply & { getHeaders?(): OutgoingHttpHeaders },
  work: GuardedWork<T>,
  settings: HttpSettings,
): Promise<T | undefined> {
  const raw: unknown = reply.raw;
  const response = raw as ServerResponse;
  const call = new GuardedCall(guard, 'promise');
  const state = endWaitAfterClose(reply, response, call);
  let refusal = admit(call, response.req, response, settings);
  if (refusal === undefined) {
    try {
      // As in Fastify, a function that returns neither a promise nor a value answers through `reply`, perhaps later.
      return await call.run((leadership) => {
        const result = work(leadership);
        return result === undefined ? (reply as T) : result;
      });
    } catch (error) {
      if (!(error instanceof FencedError) || state.isSent || response.headersSent) throw error;
      if (error.wroteNothing) refusal = guard.refusal(callerIn(response.req.headers));
    }
  }
  // Take the headers of earlier hooks, as for CORS. `onSend` hooks must not run, because they may store or change a
  // refusal.
  for (const [name, value] of Object.entries(reply.getHeaders?.() ?? {}))
    if (value !== undefined && !/^(?:content|transfer)-(?!security)/.test(name))
      response.setHeader(name, value);
  refuse(guard, refusal, response.req, response, settings);
  return undefined;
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
