/**
 * Decides what an error thrown by the work of `withLeader` says of it: whether it can have run, and
 * whether the trouble is one of leadership or of the way there. All else is the work's own business.
 * Only what proves that nothing was sent counts as proof: when in doubt, it may have run.
 */
import { ifGiven, parseEpoch, takeNumber } from '@herald/core';
import type { ElectionName, WholeNumber } from '@herald/core';
import { readNotLeaderHeaders } from '@herald/wire';
import type { CarriedRecord, HttpHeaders } from '@herald/wire';
import { checked } from './errors.ts';

export interface NotLeaderDetails {
  /**
   * The newest epoch that the server knows of. Nodes are asked for it next. It is only a hint, because it comes
   * without a record. Text is accepted, as headers have it.
   */
  readonly epoch?: WholeNumber | null;
  /** The newest record that the server knows; followed at once if it is newer. */
  readonly known?: CarriedRecord;
  /** Ask again after this many milliseconds at the earliest; 0 or more. */
  readonly retryAfterMs?: number;
  readonly cause?: unknown;
}

/** The head of an HTTP response, as `fetch`, `node:http` and most libraries give it. */
export interface HttpResponseHead {
  readonly status?: number | undefined;
  readonly statusCode?: number | undefined;
  readonly headers: { get(name: string): unknown } | HttpHeaders;
}

const misdirectedRequest = 421;

/**
 * To be thrown by the work of `withLeader` when the service it asked refused because it does not lead,
 * and did nothing else: a 421 or a 503 of an HTTP service, say. The work is done again where the leader
 * is. What gRPC services answer through Herald's guard is understood as it is.
 */
export class NotLeaderError extends Error {
  readonly epoch: bigint | undefined;
  readonly known: CarriedRecord | undefined;
  readonly retryAfterMs: number;

  /** @throws HeraldClientError `INVALID_ARGUMENT` when the epoch or the time is none. */
  constructor(message = 'whoever was asked does not lead', details: NotLeaderDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = 'NotLeaderError';
    this.epoch = checked(() => ifGiven(details.epoch, 'epoch', parseEpoch));
    this.known = details.known;
    this.retryAfterMs = checked(() => takeNumber(details.retryAfterMs ?? 0, 'retryAfterMs'));
  }

  /**
   * Throws a `NotLeaderError` if `response` is a refusal: one of the guard's middleware, whatever its status, or any 421.
   * Another server's 425 or 503 is none.
   */
  static throwIfRefused({ status, statusCode, headers }: HttpResponseHead): void {
    const code = status ?? statusCode ?? 0;
    if (code < 400) return;
    const refusal = readNotLeaderHeaders({ get: (name) => headerIn(headers, name) });
    if (refusal === undefined && code !== misdirectedRequest) return;
    const { epoch = null, retryAfterMs = 0 } = refusal ?? {};
    throw new NotLeaderError(`the server does not lead (HTTP ${code})`, { epoch, retryAfterMs });
  }
}

function headerIn(headers: HttpResponseHead['headers'], name: string): string[] {
  const value =
    typeof headers.get === 'function' ? headers.get(name) : (headers as HttpHeaders)[name];
  return typeof value === 'string' ? [value] : [];
}

export type WorkFailure =
  /** Refused before it ran: the server does not lead. */
  | {
      readonly kind: 'not-leader';
      /** Of which election; `undefined` when the refusal does not say, and so means the one asked for. */
      readonly election: ElectionName | undefined;
      readonly known: CarriedRecord | undefined;
      /** The newest epoch that it knows of; absent or 0n: unknown. */
      readonly epoch?: WholeNumber | undefined;
      readonly retryAfterMs: number;
    }
  /** No connection came about, so that nothing was sent. */
  | { readonly kind: 'not-sent' }
  /** It was sent, or may have been, and no answer came: it may have run. */
  | { readonly kind: 'lost'; readonly retryAfterMs: number }
  /** The server is overloaded, and says when to come back. The work may have run in part. */
  | { readonly kind: 'busy'; readonly retryAfterMs: number }
  /** It was given up because its signal aborted: it may have run. */
  | { readonly kind: 'cancelled' };

/**
 * Classifies `thrown`; returns `undefined` for an error that it does not recognise.
 *
 * @param address Where the work was done.
 */
export type FailureReader = (thrown: unknown, address: string) => WorkFailure | undefined;

/** System calls before a connection stands. */
const beforeConnected: ReadonlySet<unknown> = new Set(['connect', 'getaddrinfo', 'queryA']);

/** Codes of sockets, and of Node's `fetch`, that say: no connection. */
const notConnected: ReadonlySet<unknown> = new Set(['UND_ERR_CONNECT_TIMEOUT']);

const connectionLost: ReadonlySet<unknown> = new Set([
  'ECONNRESET',
  'ECONNABORTED',
  'EPIPE',
  'ETIMEDOUT',
  'UND_ERR_SOCKET',
  'ERR_HTTP2_GOAWAY_SESSION',
  'ERR_HTTP2_SESSION_ERROR',
  'ERR_HTTP2_STREAM_CANCEL',
]);

/** `fetch` wraps what the socket said in one error, some libraries in two. */
const causesMax = 4;

/** Reads `NotLeaderError`, and the errors of Node's sockets and `fetch`, as they are or as a cause. */
export const readSocketFailure: FailureReader = (thrown) => {
  let error: unknown = thrown;
  for (let depth = 0; depth < causesMax && error instanceof Error; depth++) {
    if (error instanceof NotLeaderError) {
      const { epoch = 0n, known, retryAfterMs } = error;
      return { kind: 'not-leader', election: undefined, known, epoch, retryAfterMs };
    }
    if (isNotConnected(error)) return { kind: 'not-sent' };
    if (connectionLost.has(codeOf(error))) return { kind: 'lost', retryAfterMs: 0 };
    if (error.name === 'AbortError') return { kind: 'cancelled' };
    error = error.cause;
  }
  return undefined;
};

/** An attempt at several addresses failed when the attempts at each did. */
function isNotConnected(error: Error): boolean {
  if (error instanceof AggregateError) {
    const each: readonly unknown[] = error.errors;
    return each.length > 0 && each.every((one) => one instanceof Error && isNotConnected(one));
  }
  if (notConnected.has(codeOf(error))) return true;
  return 'syscall' in error && beforeConnected.has(error.syscall);
}

function codeOf(error: Error): unknown {
  return 'code' in error ? error.code : undefined;
}

/** The first reader that understands `thrown`. */
export function firstOf(...readers: readonly FailureReader[]): FailureReader {
  return (thrown, address) => {
    for (const read of readers) {
      const failure = read(thrown, address);
      if (failure !== undefined) return failure;
    }
    return undefined;
  };
}
