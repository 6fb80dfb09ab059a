/**
 * Encodes and decodes the standard details of a gRPC error, which programs in any language can
 * read: google.rpc.Status with ErrorInfo and RetryInfo. Other details are ignored.
 */
import { limits } from '@herald/core';
import { wireBounds } from '../base/bounds.ts';
import { asIs, counter, inRange, line, cappedNumber, metadata } from '../codec/fields.ts';
import { codecOf } from '../codec/proto.ts';
import { converted, listOf, message, type ValueOf } from '../codec/schema.ts';

const { trailersBytesMax } = wireBounds;
const name = line(limits.nameBytesMax);

const errorInfo = message({ reason: name, domain: name, metadata });
const errorInfoCodec = codecOf('ErrorInfo', errorInfo, trailersBytesMax);
const errorInfoUrl = 'type.googleapis.com/google.rpc.ErrorInfo';

/** In milliseconds. */
const retryDelay = converted(
  message({ seconds: counter, nanos: cappedNumber(999_999_999, Math.round) }),
  (ms: number) => ({ seconds: Math.floor(ms / 1_000), nanos: (ms % 1_000) * 1_000_000 }),
  ({ seconds, nanos }) => inRange(seconds * 1_000 + nanos / 1_000_000, limits.validityMsMax),
);
const retryInfoCodec = codecOf('RetryInfo', message({ retryDelay }), trailersBytesMax);
const retryInfoUrl = 'type.googleapis.com/google.rpc.RetryInfo';

const detail = message({ type_url: name, value: asIs<Buffer, Uint8Array>() });
const statusCodec = codecOf(
  'Status',
  message({
    code: asIs<number>(),
    message: line(trailersBytesMax),
    details: listOf(detail, 16),
  }),
  trailersBytesMax,
);

interface RichStatus {
  readonly code: number;
  readonly message: string;
  readonly errorInfo?: ValueOf<typeof errorInfo> | undefined;
  readonly retryAfterMs?: number | undefined;
}

export function encodeRichStatus({ code, message, errorInfo, retryAfterMs }: RichStatus): Buffer {
  const details: ValueOf<typeof detail>[] = [];
  if (errorInfo !== undefined) {
    details.push({ type_url: errorInfoUrl, value: errorInfoCodec.encode(errorInfo) });
  }
  if (retryAfterMs !== undefined) {
    const value = retryInfoCodec.encode({ retryDelay: retryAfterMs });
    details.push({ type_url: retryInfoUrl, value });
  }
  return statusCodec.encode({ code, message, details });
}

/** @throws WireError if the bytes are not a status, or exceed the size limit of trailers. */
export function decodeRichStatus(bytes: Uint8Array): RichStatus {
  const { code, message, details } = statusCodec.decode(bytes);
  const valueOf = (url: string) => details.find(({ type_url }) => type_url === url)?.value;
  const info = valueOf(errorInfoUrl);
  const retry = valueOf(retryInfoUrl);
  return {
    code,
    message,
    errorInfo: info && errorInfoCodec.decode(info),
    retryAfterMs: retry && retryInfoCodec.decode(retry).retryDelay,
  };
}
