/**
 * Reads single values from a call's metadata. A key that occurs twice is ambiguous, so it is an
 * error, and so is a value of the wrong type.
 */
import type { Metadata } from '@grpc/grpc-js';
import { WireError } from '../base/errors.ts';

/** gRPC metadata, or the headers of another protocol behind the same interface. */
export type MetadataValues = Pick<Metadata, 'get'>;

/** @throws WireError */
export function metadataText(metadata: MetadataValues, key: string): string | undefined {
  const value = onlyValue(metadata, key);
  if (value !== undefined && typeof value !== 'string') {
    throw new WireError('MALFORMED', key, 'must be text');
  }
  return value;
}

/** @throws WireError */
export function bytesIn(metadata: MetadataValues, key: `${string}-bin`): Buffer | undefined {
  const value = onlyValue(metadata, key);
  if (typeof value === 'string') throw new WireError('MALFORMED', key, 'must be bytes');
  return value;
}

/**
 * A whole number in decimal digits, 0 to `max`.
 *
 * @throws WireError
 */
export function decimalIn(metadata: MetadataValues, key: string, max: bigint): bigint | undefined {
  const text = metadataText(metadata, key);
  if (text === undefined) return undefined;
  // The protocol's numbers have at most 19 digits, and parsing a long text would be expensive.
  if (!/^[0-9]{1,19}$/.test(text)) {
    throw new WireError('MALFORMED', key, 'must be a whole number in at most 19 digits');
  }
  const value = BigInt(text);
  if (value > max)
    throw new WireError('LIMIT_EXCEEDED', key, `must be at most ${max}, got ${text}`);
  return value;
}

function onlyValue(metadata: MetadataValues, key: string): string | Buffer | undefined {
  const values = metadata.get(key);
  if (values.length > 1) throw new WireError('MALFORMED', key, 'must be given once');
  return values[0];
}
