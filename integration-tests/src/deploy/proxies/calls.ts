/** Calls through a proxy, and the comparison of what their callers saw with what the replicas have logged. */
import { once } from 'node:events';
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { patienceMs, type LogLine } from '@herald/testbed';
import { servicePort, streamHeaders } from '../haproxy.ts';
import type { Proxy } from './configurations.ts';

/**
 * How an answer is sent. A slow one pauses in its middle. A held one waits there, or before its head, for `release`.
 */
export type Shape = `${'' | 'slow-' | 'held-'}${'length' | 'chunks'}` | 'held-head';

export type Order = 'release' | 'step-down' | 'work-in-slices';

/** What a call asks of the replica. */
export interface Wishes {
  readonly id?: string;
  readonly status?: number;
  readonly answer?: Shape;
  readonly refusal?: Shape;
  /** Even the leader refuses it the first time, as in a hand-over. */
  readonly isRefusedOnce?: boolean;
  /** It runs, and its connection is reset in place of an answer. */
  readonly isReset?: boolean;
  readonly readsAfterMs?: number;
  readonly takesMs?: number;
  /** The size of a header of the answer. */
  readonly headerBytes?: number;
  /** The pause between two messages of a stream. */
  readonly everyMs?: number;
}

/** The body of a call that ran. */
export interface Answer {
  readonly replica: string;
  readonly id: string | undefined;
  readonly port: number | undefined;
  readonly bodyBytes: number;
  readonly cookieBytes: number | undefined;
  readonly forwardedFor: string | undefined;
}

export interface Call extends Wishes {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: {
    readonly bytes: number;
    readonly isChunked?: boolean;
    readonly takesMs?: number;
  };
  /** Default: the proxy's IPv4 address. */
  readonly host?: string;
  /** The caller closes its sending side after the request, as `nc -N` does. */
  readonly isHalfClosed?: boolean;
  readonly timeoutMs?: number;
}

/** What a caller saw. */
export interface Seen {
  readonly id: string;
  readonly proxy: Proxy;
  readonly call: Call;
  status?: number | undefined;
  headers: IncomingHttpHeaders;
  body: string;
  isComplete: boolean;
  error?: string;
}

const ownErrors = [400, 413, 431, 499, 502, 503, 504];
const uploadPieces = 20;

const pathOf = (wishes: Wishes): string => `/?wishes=${encodeURIComponent(JSON.stringify(wishes))}`;

/** Sends a call over a new connection. Never rejects. */
export async function send(proxy: Proxy, id: string, call: Call): Promise<Seen> {
  const { body, headers, host, isHalfClosed, method = 'POST', timeoutMs, ...wishes } = call;
  const seen: Seen = { id, proxy, call, headers: {}, body: '', isComplete: false };
  const framing =
    body?.isChunked === true
      ? { 'transfer-encoding': 'chunked' }
      : { 'content-length': body?.bytes };
  const sent = request({
    host: host ?? proxy.machine.address,
    port: servicePort,
    path: pathOf({ ...wishes, id }),
    method,
    headers: { ...headers, ...(body && framing) },
    agent: false,
    signal: AbortSignal.timeout(timeoutMs ?? patienceMs),
  });
  sent.on('error', () => undefined); // the answer may come before all of the body was sent
  if (isHalfClosed === true) sent.on('finish', () => sent.socket?.end());
  const upload = async ({ bytes, takesMs }: NonNullable<Call['body']>): Promise<void> => {
    const pieces = takesMs === undefined ? 1 : uploadPieces;
    for (let count = 0; count < pieces && !sent.destroyed; count++) {
      if (takesMs !== undefined) await delay(takesMs / pieces);
      sent.write(Buffer.alloc(bytes / pieces, 'x'));
    }
    sent.end();
  };
  // Without this, Node would announce an empty body.
  if (body === undefined) sent.useChunkedEncodingByDefault = false;
  if (body === undefined) sent.end();
  else void upload(body);
  try {
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    [seen.status, seen.headers] = [response.statusCode, response.headers];
    for await (const chunk of response) seen.body += String(chunk);
    seen.isComplete = response.complete;
  } catch (error) {
    seen.error = String(error);
  }
  sent.destroy();
  return seen;
}

export function describeSeen({ body, call, error, id, status }: Seen): string {
  return `${id} ${JSON.stringify(call)} got ${status ?? 'no status'} "${body.slice(0, 120)}" ${error ?? ''}`;
}

/** @param logged The replicas' lines about this call. */
export function lieIn(seen: Seen, logged: readonly LogLine[]): string | undefined {
  const { body, call, headers, isComplete, proxy, status } = seen;
  const runs = logged.filter(({ msg }) => msg === 'ran').length;
  const mayRepeat = proxy.name === 'caddy' && call.method === 'GET';
  if (runs > 1 && !mayRepeat) return `it ran ${runs} times`;
  if (status === undefined) return undefined;
  if (headers['x-replica'] === undefined && ownErrors.includes(status)) return undefined;
  const sent = logged
    .filter((line) => line.msg === 'sent' && line['status'] === status)
    .map((line) => (call.method === 'HEAD' ? '' : String(line['body'])))
    .filter((whole) => whole.startsWith(body));
  if (sent.length === 0) return 'no replica sent that';
  if (!isComplete) return undefined;
  if (!sent.includes(body)) return 'it was cut, but looks complete';
  const { bodyBytes = 0 } = answerIn(seen) ?? { bodyBytes: call.body?.bytes };
  return bodyBytes === (call.body?.bytes ?? 0) ? undefined : 'it ran with another body';
}

/** Undefined unless the call ran, and its whole answer arrived. */
export function answerIn({ body, headers, isComplete }: Seen): Answer | undefined {
  const isAnswer = isComplete && headers['x-replica'] !== undefined && /^\{.*\}$/.test(body);
  return isAnswer ? (JSON.parse(body) as Answer) : undefined;
}

export interface Stream {
  text: string;
  isOpen: boolean;
}

/** Opens server-sent events and a WebSocket, and resolves when each has its first message. */
export function openStreams({ machine }: Proxy, wishes: Wishes = {}): Promise<Stream[]> {
  const open = async (headers: Readonly<Record<string, string>>): Promise<Stream> => {
    const where = { host: machine.address, port: servicePort, path: pathOf(wishes) };
    const sent = request({ ...where, headers, agent: false }).end();
    sent.on('error', () => undefined); // a reset is one way to end it
    const stream = { text: '', isOpen: true };
    const signal = AbortSignal.timeout(patienceMs);
    const [response, socket, head] = (await once(
      sent,
      'upgrade' in headers ? 'upgrade' : 'response',
      {
        signal,
      },
    )) as [IncomingMessage, Duplex?, Buffer?];
    const source = socket ?? response;
    stream.text = String(head ?? '');
    source.on('error', () => undefined).on('close', () => (stream.isOpen = false));
    source.on('data', (chunk) => (stream.text += String(chunk)));
    if (stream.text === '') await once(source, 'data', { signal });
    return stream;
  };
  return Promise.all(Object.values(streamHeaders).map(open));
}
