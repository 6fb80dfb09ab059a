/** The arguments of `client.fetch` as a request that can be sent more than once, and what a redirect makes of it. */
import { ifAny, takeObject, takeOneOf, takeText } from '@herald/core';
import { parseCall, parseYesNo } from '../client-options.ts';
import { checked, invalid } from '../errors.ts';
import type { Delays } from '../tuning.ts';
import type { FetchDispatcher } from './dispatch-watch.ts';
import { type HttpOptions, takeDispatcher } from './http-options.ts';
import { ReplayBody } from './replay-body.ts';

export interface LeaderRequestInit extends Omit<RequestInit, 'dispatcher'> {
  /**
   * The request can be sent twice without harm, so it is also repeated after a lost connection. Default: true for GET,
   * HEAD, OPTIONS, PUT and DELETE.
   */
  readonly idempotent?: boolean | undefined;
  /** Time limit until the head of the response, in milliseconds. Default: that of the client. */
  readonly timeoutMs?: number | undefined;
  /** Default: `http.dispatcher` of the client. */
  readonly dispatcher?: FetchDispatcher | undefined;
}

/** The standard `fetch`, with a few more options. */
export type LeaderFetch = (
  input: string | URL | Request,
  init?: LeaderRequestInit,
) => Promise<Response>;

type Body = Exclude<RequestInit['body'], undefined>;

export interface LeaderRequest {
  readonly url: URL;
  /** The leader's address replaces the host of `url`. False after a redirect to another origin. */
  readonly isForLeader: boolean;
  readonly method: string;
  readonly headers: Headers | undefined;
  readonly body: Body | ReplayBody;
  readonly redirect: 'follow' | 'manual' | 'error';
  readonly idempotent: boolean;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly dispatcher: FetchDispatcher | undefined;
  /** Options that are passed on as they are. */
  readonly rest: object;
  /** Held because the signal of a `Request` stops following the caller's once the `Request` is collected. */
  readonly source: Request | undefined;
}

/** RFC 9110, 9.2.2, without TRACE, which `fetch` forbids. */
const idempotentMethod = /^(?:GET|HEAD|OPTIONS|PUT|DELETE)$/i;
const bodyHeaders = ['encoding', 'language', 'length', 'location', 'type'].map(
  (name) => `content-${name}`,
);
const originHeaders = ['authorization', 'cookie', 'host', 'proxy-authorization'];

/** @throws HeraldClientError `INVALID_ARGUMENT`, or the standard's `TypeError`. */
export function parseRequest(
  input: string | URL | Request,
  init: LeaderRequestInit,
  { delays, http }: { readonly delays: Delays; readonly http: HttpOptions },
): LeaderRequest {
  // By its fields, because a `Request` may come from another copy of undici.
  const source =
    typeof input === 'object' && 'url' in Object(input) ? (input as Request) : undefined;
  return checked(() => {
    const { body, dispatcher, headers, idempotent, method, redirect, signal, timeoutMs, ...rest } =
      takeObject(init, 'init');
    const verb = takeText(method ?? source?.method ?? 'GET', 'method');
    const givenHeaders = headers ?? source?.headers;
    const call = { signal: signal === undefined ? source?.signal : signal, timeoutMs };
    return {
      url: parseUrl(takeText(source?.url ?? input, 'input'), http),
      isForLeader: true,
      method: verb,
      headers: givenHeaders && new Headers(givenHeaders),
      redirect: takeOneOf(redirect ?? source?.redirect ?? 'follow', 'redirect', redirectModes),
      idempotent: parseYesNo(idempotent ?? idempotentMethod.test(verb), 'idempotent'),
      ...parseCall(call as Parameters<typeof parseCall>[0], delays.timeoutMs),
      dispatcher: ifAny(dispatcher, 'dispatcher', takeDispatcher) ?? http.dispatcher,
      rest: source === undefined ? rest : { ...optionsOf(source), ...rest },
      source,
      // Last, because it locks a stream.
      body: body === undefined || body === null ? bodyOf(source) : snapshot(body),
    };
  });
}

const redirectModes = ['follow', 'manual', 'error'] as const;

/** `undefined` if the address would change more of the URL than its host. */
export function urlAt(address: string, { url }: LeaderRequest): string | undefined {
  if (!/^[^\s/\\?#@]+$/.test(address)) return undefined;
  return `${url.protocol}//${address}${url.pathname}${url.search}`;
}

/**
 * The request that the standard sends after a redirect.
 *
 * @returns `undefined` if that is the same request once more, and it must not or cannot be repeated.
 */
export function redirected(
  request: LeaderRequest,
  { status, url: answeredAt }: Response,
  location: URL,
): LeaderRequest | undefined {
  const { body, idempotent, url } = request;
  const method = request.method.toUpperCase();
  const becomesGet =
    status === 303 ? method !== 'GET' && method !== 'HEAD' : status < 303 && method === 'POST';
  const isRepeatable = idempotent && !(body instanceof ReplayBody && body.obstacle !== undefined);
  if (!becomesGet && !isRepeatable) return undefined;

  const isSameOrigin = location.origin === new URL(answeredAt).origin;
  // A service may also redirect to the name that its caller used.
  const isForLeader = request.isForLeader && (isSameOrigin || location.origin === url.origin);
  const headers = new Headers(request.headers);
  if (becomesGet) for (const name of bodyHeaders) headers.delete(name);
  if (!isForLeader && !isSameOrigin) for (const name of originHeaders) headers.delete(name);
  return {
    ...request,
    ...(becomesGet && { method: 'GET', body: null, idempotent: true }),
    url: isForLeader ? new URL(url.origin + location.pathname + location.search) : location,
    isForLeader,
    headers,
  };
}

function parseUrl(text: string, { scheme }: HttpOptions): URL {
  const rule = 'must be a path, or an HTTP URL without a user and password';
  let url: URL;
  try {
    url = new URL(text, 'http://leader.invalid');
  } catch (error) {
    throw invalid('input', rule, error);
  }
  if (!/^https?:$/.test(url.protocol) || url.username + url.password !== '')
    throw invalid('input', rule);
  if (scheme === 'https') url.protocol = 'https:';
  return url;
}

function optionsOf({ cache, credentials, integrity, mode, referrer, referrerPolicy }: Request) {
  return { cache, credentials, integrity, mode, referrer, referrerPolicy };
}

function bodyOf(source: Request | undefined): ReplayBody | null {
  if (source?.bodyUsed === true) throw new TypeError('the body of the Request was already used');
  return source?.body ? new ReplayBody(source.body, true) : null;
}

/** The standard takes the body at the moment of the call, so the caller may change it afterwards. */
function snapshot(body: NonNullable<Body>): Body | ReplayBody {
  if (typeof body !== 'object') return body;
  if (body instanceof ArrayBuffer) return body.slice(0);
  if (ArrayBuffer.isView(body))
    return new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice();
  if (body instanceof URLSearchParams) return new URLSearchParams(body);
  if (body instanceof FormData) {
    const copy = new FormData();
    for (const [name, value] of body) copy.append(name, value);
    return copy;
  }
  if (!(Symbol.asyncIterator in body)) return body;
  // Throws the standard's TypeError for a stream that was read before, which would arrive in part or empty.
  const stream = new Response(body).body;
  return stream && new ReplayBody(stream, false);
}
