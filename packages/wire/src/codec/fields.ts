/** The scalar fields of messages, and their validation. */
import {
  limits,
  parseAddress,
  parseClusterName,
  parseElectionName,
  parseNodeId,
  type Address,
  type ClusterName,
  type ElectionName,
  type NodeId,
} from '@herald/core';
import { wireBounds } from '../base/bounds.ts';
import { WireError } from '../base/errors.ts';
import type { Field } from './schema.ts';

const same = <Value>(value: Value): Value => value;

/** A value of any kind that the proto file allows. */
export function asIs<Value, Proto = NonNullable<Value>>(): Field<Value, Proto> {
  return { write: same, read: same };
}
export const bool = asIs<boolean>();

export const nodeId: Field<NodeId, string> = { write: same, read: parseNodeId };
export const clusterName: Field<ClusterName, string> = { write: same, read: parseClusterName };
export const electionName: Field<ElectionName, string> = { write: same, read: parseElectionName };
export const address: Field<Address, string> = {
  write: same,
  read: (text: string) => parseAddress(text),
};

/** 0 to 2^32 − 1. Protobuf would wrap anything else around silently. */
export const uint32: Field<number, number> = {
  write: (value) => {
    if (value >>> 0 === value) return value;
    throw invalid(`must be a whole number from 0 to 2^32 - 1, got ${value}`);
  },
  read: same,
};

/** A 64-bit integer as protobufjs gives and takes it. */
interface Long {
  readonly low: number;
  readonly high: number;
}

/** A revision of etcd: 0 to 2^63 − 1. */
export const revision: Field<bigint, bigint> = {
  write: (value) => {
    checkRevision(value);
    return { low: Number(value & 0xffff_ffffn), high: Number(value >> 32n) };
  },
  read: ({ low, high }: Long) => checkRevision((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)),
};

function checkRevision(value: bigint): bigint {
  if (value >= 0n && value <= wireBounds.revisionMax) return value;
  throw invalid(`must be a whole number from 0 to 2^63 - 1, got ${value}`);
}

/** A 64-bit counter on the wire, held as a JavaScript number: 0 to 2^53 − 1. */
export const counter: Field<number, bigint> = { write: same, read: readCounter };

function readCounter({ low, high }: Long): number {
  const value = (high >>> 0) * 2 ** 32 + (low >>> 0);
  if (Number.isSafeInteger(value)) return value;
  throw invalid(`must be at most 2^53 - 1, got ${value}`);
}

/**
 * A member's start time. A value too far ahead of this machine's clock is rejected, so that the
 * real member can always replace a forged value with a higher one.
 */
export const generation: Field<number, bigint> = {
  write: same,
  read: (raw: Long) => {
    const value = readCounter(raw);
    const { clockMsMin, generationAheadMsMax } = wireBounds;
    // This only checks plausibility. The clocks of two machines are never compared to order events.
    // eslint-disable-next-line no-restricted-properties
    const latest = Math.max(Date.now(), clockMsMin) + generationAheadMsMax;
    if (value <= latest) return value;
    throw new WireError('LIMIT_EXCEEDED', undefined, `is too far in the future, got ${value}`);
  },
};

/** A duration or other measure from 0 to `max`. A larger value is sent as `max`. */
export function cappedNumber(
  max: number,
  round: (value: number) => number = same,
): Field<number, number> {
  return {
    write: (value) => round(Math.min(value, max)),
    read: (value: number) => inRange(value, max),
  };
}

/** @throws WireError unless `value` is a number from 0 to `max`. */
export function inRange(value: number, max: number): number {
  if (!(value >= 0)) throw invalid(`must be a number of at least 0, got ${value}`);
  if (value <= max) return value;
  throw new WireError('LIMIT_EXCEEDED', undefined, `must be at most ${max}, got ${value}`);
}

type Underscored<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}_${Underscored<Rest>}`
  : Name;

/**
 * An enum. In the proto file the names are in capitals and follow `prefix`, so `would-raise` is
 * WOULD_RAISE. A value from a newer proto file arrives as a number, and is rejected.
 */
export function choice<const Name extends string, Prefix extends string = ''>(
  names: readonly Name[],
  prefix?: Prefix,
): Field<Name, `${Prefix}${Uppercase<Underscored<Name>>}`> {
  const rawOf = new Map(
    names.map((name) => [name, (prefix ?? '') + name.toUpperCase().replaceAll('-', '_')]),
  );
  const nameOf = new Map(Array.from(rawOf, ([name, raw]) => [raw, name]));
  return {
    write: (name) => rawOf.get(name),
    read: (raw: string) => {
      const name = nameOf.get(raw);
      if (name === undefined) throw invalid(`must be a known value, got ${raw}`);
      return name;
    },
  };
}

// The replacement character that a decoder leaves for invalid UTF-8, and lone surrogates, which
// UTF-8 cannot encode. Neither survives a round trip.
const notUtf8 = /[\uFFFD\p{Cs}]/u;
const notPrintable = /[\uFFFD\p{Cs}\p{Cc}\p{Zl}\p{Zp}]/u;
const notPrintableAll = new RegExp(notPrintable, 'gu');

/** Text that is safe on one line of a log or a terminal: no control characters, no line ends. */
export function line(bytesMax: number): Field<string, string> {
  return { write: same, read: (text: string) => checkLine(text, bytesMax) };
}

/**
 * Like `line`, for text that we do not control, such as an error message. It is sanitised and
 * truncated before sending.
 */
export const detail: Field<string, string> = {
  ...line(limits.detailBytesMax),
  write: printableText,
};

/** Like `line`, for a setting that is only reported. If it is too long, it is cut and ends with "…". */
export function shortened(bytesMax: number): Field<string, string> {
  const cut = (text: string): string =>
    `${printableText(text, bytesMax - Buffer.byteLength('…'))}…`;
  return {
    ...line(bytesMax),
    write: (text) => (Buffer.byteLength(text) > bytesMax ? cut(text) : text),
  };
}

/** @throws WireError unless `text` is one printable line of at most `bytesMax` bytes of UTF-8. */
export function checkLine(text: string, bytesMax: number): string {
  checkText(text, bytesMax);
  if (notPrintable.test(text)) throw invalid('must not hold control characters or line ends');
  return text;
}

function checkText(text: string, bytesMax: number): string {
  // UTF-8 takes at most three bytes per UTF-16 unit, so short texts need no counting.
  if (text.length * 3 > bytesMax && Buffer.byteLength(text) > bytesMax) {
    throw new WireError('LIMIT_EXCEEDED', undefined, `must be at most ${bytesMax} bytes long`);
  }
  if (notUtf8.test(text)) throw invalid('must be valid UTF-8');
  return text;
}

/**
 * Makes `text` one printable line. Unprintable characters become spaces, and the text is truncated
 * to `bytesMax` bytes at a character boundary.
 */
export function printableText(text: string, bytesMax: number = limits.detailBytesMax): string {
  const clean = text.replace(notPrintableAll, ' ');
  if (Buffer.byteLength(clean) <= bytesMax) return clean;
  const { read } = new TextEncoder().encodeInto(clean, new Uint8Array(bytesMax));
  return clean.slice(0, read);
}

/** Has no prototype, so that a key such as `__proto__` or `constructor` is a key like any other. */
export const metadata: Field<Readonly<Record<string, string>>, Record<string, string>> = {
  write: same,
  read: (raw: Readonly<Record<string, string>>) => {
    const entries = Object.entries(raw);
    if (entries.length > limits.metadataEntriesMax) {
      const rule = `must have at most ${limits.metadataEntriesMax} entries, got ${entries.length}`;
      throw new WireError('LIMIT_EXCEEDED', undefined, rule);
    }
    const result = Object.create(null) as Record<string, string>;
    for (const [key, value] of entries) {
      if (key === '') throw invalid('must not have an empty key');
      checkLine(key, limits.metadataKeyBytesMax);
      result[key] = checkText(value, limits.metadataValueBytesMax);
    }
    return result;
  },
};

export function invalid(rule: string, field?: string): WireError {
  return new WireError('INVALID_VALUE', field, rule);
}
