/**
 * Keeps requests to the leader on HTTP/1.1, where the `fetch` of Node 26 would speak HTTP/2. Over HTTP/2, concurrent
 * requests share a connection. A lost machine then leaves all of them in doubt, and a GOAWAY fails some that did not run.
 *
 * Rule P5.14: Without a dispatcher of its own, `client.fetch` offers a leader only HTTP/1.1. If the TLS handshake does
 * not agree on that, nothing is written, and the request is dispatched again with undici's usual offer.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { TLSSocket } from 'node:tls';
import { dropOldest } from '@herald/wire';
import { fieldsOf } from '../base/thrown.ts';
import { clientLimits } from '../base/tuning.ts';
import type { FetchDispatcher } from '../options/http-options.ts';
import { agentOptions } from './plain-agent.ts';

/** The methods of undici's second generation of handlers that are called before anything is written. */
interface Handler {
  onRequestStart(controller: { abort(reason: unknown): void }, ...rest: unknown[]): unknown;
  onResponseError(controller: unknown, error: unknown): unknown;
}

/** The origins whose handshake did not agree on HTTP/1.1. */
const withoutHttp1 = new Set<string>();
const notAgreed = new Error('the server did not agree on HTTP/1.1');
let isSubscribed = false;

export function dispatchPreferringHttp1(
  agent: FetchDispatcher,
  options: { readonly origin: string },
  handler: Handler,
): boolean {
  const { origin } = options;
  const dispatch = (given: object): boolean => agent.dispatch(given as never, handler as never);
  if (!origin.startsWith('https:') || withoutHttp1.has(origin) || reliesOnHttp2(agent))
    return dispatch(options);
  if (!isSubscribed) subscribe('undici:client:connected', noteHandshake);
  isSubscribed = true;
  const original = {
    onRequestStart: handler.onRequestStart.bind(handler),
    onResponseError: handler.onResponseError.bind(handler),
  };
  handler.onRequestStart = (controller, ...rest) =>
    withoutHttp1.has(origin)
      ? controller.abort(notAgreed)
      : Object.assign(handler, original).onRequestStart(controller, ...rest);
  handler.onResponseError = (controller, error) => {
    Object.assign(handler, original);
    const { code } = fieldsOf(error);
    const isRejected = code === 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL';
    if (isRejected) remember(origin);
    // Some servers reject the offer by closing the connection. So does one that crashes, so that is not remembered.
    const isOfferToBlame = isRejected || error === notAgreed || code === 'ECONNRESET';
    return isOfferToBlame ? dispatch(options) : original.onResponseError(controller, error);
  };
  return dispatch({ ...options, allowH2: false });
}

/** A program can replace the default agent. With few connections, its calls would wait for each other over HTTP/1.1. */
function reliesOnHttp2(agent: object): boolean {
  const { allowH2, connections } = agentOptions(agent);
  return Boolean(allowH2) || Boolean(connections);
}

/**
 * A server that ignores the offer may still speak only HTTP/2, as those of Go do. If it speaks HTTP/1.1 instead, it
 * ignores the usual offer too, so it keeps that protocol.
 */
function noteHandshake(message: unknown): void {
  const { connectParams, socket } = fieldsOf(message);
  if ((socket as Partial<TLSSocket>).alpnProtocol !== false) return;
  // An agent that resolves names itself connects to an IP address, and keeps the name in `servername`.
  const { host = '', port, servername } = connectParams as Partial<Record<string, string>>;
  remember(`https://${servername ? servername + (port ? `:${port}` : '') : host}`);
}

function remember(origin: string): void {
  dropOldest(withoutHttp1.add(origin), clientLimits.electionsMax);
}
