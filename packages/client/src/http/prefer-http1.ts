/**
 * Keeps requests to the leader on HTTP/1.1, where the `fetch` of Node 26 would speak HTTP/2. Over HTTP/2, concurrent
 * requests share a connection. A lost machine then leaves all of them in doubt, and a GOAWAY fails some that did not run.
 *
 * Rule P5.14: Without a dispatcher of its own, `client.fetch` offers a leader only HTTP/1.1. If the TLS handshake does
 * not agree on that, nothing is written, and the request is dispatched again with undici's usual offer. If the leader
 * agrees, but then fails its first request, only later requests get that offer.
 */
import { AsyncResource } from 'node:async_hooks';
import { subscribe } from 'node:diagnostics_channel';
import { dropOldest } from '@herald/wire';
import { fieldsOf } from '../base/thrown.ts';
import { clientLimits } from '../base/tuning.ts';
import { readSocketFailure } from '../call/work-failure.ts';
import type { FetchDispatcher } from '../options/http-options.ts';
import { intercept } from './intercept.ts';
import { agentOptions, isPlainAgent } from './plain-agent.ts';

/** The methods of undici's second generation of handlers that are called before anything is written. */
interface Handler {
  onRequestStart(controller: { abort(reason: unknown): unknown }, ...rest: unknown[]): unknown;
  onResponseError(controller: unknown, error: unknown): unknown;
}

/** For each origin, the requests that wait for its first handshake. Otherwise each call of a burst could waste one. */
type Held = Map<string, (() => void)[]>;

interface Request {
  readonly origin: string;
  readonly handler: Handler;
  /** Dispatches it, with these options added. */
  readonly send: (more?: object) => boolean;
}

/** Whether an origin answers HTTP/1.1. It is forgotten when no connection can be made, because another server may follow. */
const speaksHttp1 = new Map<string, boolean>();
const heldByAgent = new WeakMap<object, Held | undefined>();
const notAgreed = new Error('the server did not agree on HTTP/1.1');
const versionNotSupported = 505;
let isSubscribed = false;

export function dispatchPreferringHttp1(
  agent: FetchDispatcher,
  options: { readonly origin: string },
  handler: Handler,
): boolean {
  const { origin } = options;
  const send = (more = {}) => agent.dispatch({ ...options, ...more } as never, handler as never);
  if (!origin.startsWith('https:') || reliesOnHttp2(agent)) return send();
  if (!isSubscribed) subscribe('undici:client:connected', noteHandshake);
  isSubscribed = true;
  let hasStarted = false;
  intercept(handler, 'onRequestStart', () => (hasStarted = true));
  intercept(handler, 'onResponseError', ([, error]) => {
    if (!hasStarted && readSocketFailure(error, origin)) speaksHttp1.delete(origin);
  });
  const request = { origin, handler, send };
  const held = speaksHttp1.has(origin) ? undefined : heldIn(agent);
  if (held === undefined) return offer(request);
  if (held.get(origin)?.push(AsyncResource.bind(() => offer(request)))) return true;
  held.set(origin, []);
  // In a microtask, so that undici is not entered from one of its own callbacks.
  return offer(request, () => void Promise.resolve().then(() => release(held, origin)));
}

/** Only a plain agent is known to report each handshake. One that closes finishes the requests that it has, and takes no more. */
function heldIn(agent: object): Held | undefined {
  if (!isPlainAgent(agent)) return undefined;
  if (!heldByAgent.has(agent)) {
    const held: Held = new Map();
    heldByAgent.set(agent, held);
    intercept(agent, 'close', () => {
      heldByAgent.set(agent, undefined);
      for (const origin of held.keys()) release(held, origin);
    });
  }
  return heldByAgent.get(agent);
}

function release(held: Held, origin: string): void {
  const waiting = held.get(origin) ?? [];
  held.delete(origin);
  for (const send of waiting) send();
}

/** @param onHandshake Called once, when the request has a connection or has failed to get one. */
function offer({ handler, origin, send }: Request, onHandshake?: () => void): boolean {
  if (speaksHttp1.get(origin) === false) return send();
  const original = {
    onRequestStart: handler.onRequestStart.bind(handler),
    onResponseError: handler.onResponseError.bind(handler),
  };
  const endHandshake = (): void => {
    Object.assign(handler, original);
    onHandshake?.();
  };
  handler.onRequestStart = (controller, ...rest) => {
    if (speaksHttp1.get(origin) === false) return controller.abort(notAgreed);
    endHandshake();
    learnFromAnswer(origin, handler);
    return original.onRequestStart(controller, ...rest);
  };
  handler.onResponseError = (controller, error) => {
    endHandshake();
    const { code, syscall } = fieldsOf(error);
    const isRejected =
      error === notAgreed || code === 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL';
    // Some servers reject the offer by closing the connection. So does an overloaded one, which has answered before.
    const isClosed = code === 'ECONNRESET' && syscall !== 'connect';
    if (isRejected || (isClosed && !speaksHttp1.has(origin))) remember(origin, false);
    return isRejected || isClosed ? send() : original.onResponseError(controller, error);
  };
  return send({ allowH2: false });
}

/** A server can accept the offer although it speaks only HTTP/2. */
function learnFromAnswer(origin: string, handler: Handler): void {
  intercept(handler, 'onResponseStart', ([, status]) => {
    remember(origin, status !== versionNotSupported && speaksHttp1.get(origin) !== false);
  });
  intercept(handler, 'onResponseError', ([, error]) => {
    const isLost = readSocketFailure(error, origin)?.kind === 'lost';
    const isGarbled = fieldsOf(error)['name'] === 'HTTPParserError';
    if ((isLost || isGarbled) && !speaksHttp1.has(origin)) remember(origin, false);
  });
}

/**
 * A program can replace the default agent. With few connections, its calls would wait for each other over HTTP/1.1, and
 * its own `connect` makes its own offer.
 */
function reliesOnHttp2(agent: object): boolean {
  const { allowH2, connect, connections } = agentOptions(agent);
  return Boolean(allowH2) || Boolean(connections) || typeof connect === 'function';
}

/**
 * A server that ignores the offer may still speak only HTTP/2, as those of Go do. If it speaks HTTP/1.1 instead, it
 * ignores the usual offer too, so it keeps that protocol.
 */
function noteHandshake(message: unknown): void {
  const { connectParams, socket } = fieldsOf(message);
  if (fieldsOf(socket)['alpnProtocol'] !== false) return;
  // An agent that resolves names itself connects to an IP address, and keeps the name in `servername`.
  const { host = '', port, servername } = connectParams as Partial<Record<string, string>>;
  remember(`https://${servername ? servername + (port ? `:${port}` : '') : host}`, false);
}

function remember(origin: string, doesSpeak: boolean): void {
  dropOldest(speaksHttp1.set(origin, doesSpeak), clientLimits.electionsMax);
}
