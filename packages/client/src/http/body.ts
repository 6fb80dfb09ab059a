/**
 * The body of a request, captured when `fetch` is called, as the Fetch Standard requires. So each
 * leader gets the same bytes, even if the caller changes its objects afterwards.
 */
import { randomUUID } from 'node:crypto';
import { ReplayBody } from './replay-body.ts';

type BodyInput = NonNullable<RequestInit['body']>;

/** A captured request body. It is a promise while a body of known length is still being encoded. */
export type Body = null | string | Blob | Uint8Array | Promise<Blob | ArrayBuffer> | ReplayBody;

/**
 * The type is read from the tag, because `instanceof` fails for an object from another realm or another copy of undici.
 */
function tagOf(body: unknown): string {
  return Object.prototype.toString.call(body).slice('[object '.length, -1);
}

/** Smaller files are sent as `fetch` usually sends them, which holds a copy in memory. */
const largeFileBytes = 2 ** 20;
/** So are all files if the program wraps `fetch`. If the wrapper lost our dispatcher, each redirect would fail. */
const isNodesFetch = (): boolean => String(fetch).includes('internal/deps/undici');

/** Whether the body is a large Blob, or a form whose files are large together. */
export function hasLargeFile(body: BodyInput | null | undefined): boolean {
  const parts = tagOf(body) === 'FormData' ? [...(body as FormData).values()] : [body];
  const bytes = parts.reduce((sum: number, part) => sum + ((part as Blob | null)?.size ?? 0), 0);
  return bytes > largeFileBytes && isNodesFetch();
}

/**
 * Captures `body`. Adds its `content-type` to `headers`, unless the returned value implies the
 * type.
 */
export function takeBody(body: BodyInput, headers: Headers): Body {
  if (ArrayBuffer.isView(body))
    return new Uint8Array(body.buffer, body.byteOffset, body.byteLength).slice();
  const tag = tagOf(body);
  if (tag === 'ArrayBuffer') return new Uint8Array(body as ArrayBuffer).slice();
  if (tag === 'Blob' || tag === 'File') return body as Blob;
  if (tag === 'FormData') return markRejectionHandled(encodeForm(body as FormData, headers));
  if (Symbol.asyncIterator in (Object(body) as object)) {
    // If the stream was read before, `Response` throws the standard TypeError. Such a stream would
    // otherwise arrive incomplete or empty.
    const stream = new Response(body).body;
    return stream && new ReplayBody(stream);
  }
  if (tag === 'URLSearchParams')
    setDefaultContentType(headers, 'application/x-www-form-urlencoded;charset=UTF-8');
  // eslint-disable-next-line @typescript-eslint/no-base-to-string -- the standard sends all else as its text
  return String(body);
}

export function takeBodyOf(source: Request | undefined): Body {
  if (source?.bodyUsed === true) throw new TypeError('the body of the Request was already used');
  if (!source?.body) return null;
  const fixedLengthRequest = copyUnlessStreamed(source);
  return fixedLengthRequest === undefined
    ? new ReplayBody(source.body)
    : markRejectionHandled(fixedLengthRequest.arrayBuffer());
}

/**
 * Moves the body into a new `Request`, or returns `undefined` if the body was made from a stream.
 * The difference matters because a stream is sent without a length. No field of a `Request` shows
 * the difference, so this uses the mode `no-cors`, in which the Fetch Standard refuses a stream.
 */
function copyUnlessStreamed(source: Request): Request | undefined {
  const own = source.constructor as typeof Request;
  const Copy = source instanceof Request ? Request : own;
  try {
    return new Copy(source, {
      method: 'POST',
      mode: 'no-cors',
      cache: 'default',
      signal: null,
    });
  } catch {
    return undefined;
  }
}

/**
 * Encodes a form only once, because each encoding would get a different multipart boundary. The
 * form's files may be large and on disk, so each file is replaced by a marker while the platform
 * encodes the rest.
 */
function encodeForm(form: FormData, headers: Headers): Promise<Blob> {
  const marker = randomUUID();
  const files: Blob[] = [];
  const formWithMarkers = new FormData();
  for (const [name, value] of form) {
    if (value instanceof Blob) {
      files.push(value);
      formWithMarkers.append(name, new Blob([marker], { type: value.type }), value.name);
    } else {
      formWithMarkers.append(name, value);
    }
  }
  const encoded = new Response(formWithMarkers);
  setDefaultContentType(headers, encoded.headers.get('content-type') ?? '');
  return encoded.arrayBuffer().then((bytes) => {
    const texts = Buffer.from(bytes).toString('latin1').split(marker);
    return new Blob(texts.flatMap((text, at) => [Buffer.from(text, 'latin1'), files[at] ?? '']));
  });
}

function setDefaultContentType(headers: Headers, type: string): void {
  if (!headers.has('content-type')) headers.set('content-type', type);
}

/** Prevents an unhandled rejection. The first attempt reports the failure, but a call may end without any attempt. */
function markRejectionHandled<Value>(promise: Promise<Value>): Promise<Value> {
  promise.catch(() => undefined);
  return promise;
}
