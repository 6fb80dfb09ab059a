/**
 * The `fetch` of Bun and Deno has no dispatcher to watch, so only its error can show that a request
 * never had a connection.
 *
 * Both runtimes also send a request again by themselves if a reused connection breaks: Deno with
 * any method, and Bun with the idempotent methods of HTTP. After a crash they then report a refused
 * connection for a request that ran. So a request that must not run twice gets a new connection
 * (P5.5). `integration-tests/packaging/runtimes.slow.test.mjs` tests all of this on the real runtimes.
 */
import type { LeaderRequest } from './request.ts';

const { Bun, Deno } = globalThis as {
  readonly Bun?: unknown;
  readonly Deno?: { createHttpClient?(options: { poolMaxIdlePerHost: number }): unknown };
};

let clientWithoutPool: unknown;

/**
 * The `fetch` options that stop Bun or Deno from resending this request. `undefined` if a resend is harmless or
 * cannot be prevented.
 */
export function sendOnceOptions({ idempotent, method, rest }: LeaderRequest): object | undefined {
  if (idempotent) return undefined;
  if (Bun !== undefined) return /^(?:POST|PATCH)$/i.test(method) ? {} : { keepalive: false };
  // Do not replace a `Deno.HttpClient` that the caller passed, because it may configure certificates or a proxy.
  if (Deno?.createHttpClient === undefined || (rest as { client?: unknown }).client)
    return undefined;
  return { client: (clientWithoutPool ??= Deno.createHttpClient({ poolMaxIdlePerHost: 0 })) };
}

/** How far a request got before `fetch` threw; `unknown` unless this is a network failure in Bun or Deno. */
export function progressOf(
  request: LeaderRequest,
  thrown: unknown,
): 'unknown' | 'connecting' | 'sent' {
  const hasFailedToConnect = isConnectFailure(thrown);
  if (hasFailedToConnect === undefined) return 'unknown';
  return hasFailedToConnect && sendOnceOptions(request) !== undefined ? 'connecting' : 'sent';
}

function isConnectFailure(thrown: unknown): boolean | undefined {
  if (!(thrown instanceof TypeError)) return undefined;
  const { cause, code, message, path, syscall } = thrown as NodeJS.ErrnoException;
  if (Bun !== undefined && path !== undefined) {
    return code === 'ECONNREFUSED' || syscall === 'getaddrinfo';
  }
  if (Deno !== undefined && message === 'fetch failed' && cause instanceof Error) {
    return /^error sending request for url \(\S+\): client error \(Connect\)/.test(cause.message);
  }
  return undefined;
}
