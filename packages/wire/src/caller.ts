/**
 * What a call to a leader's server says of its caller: the election and the newest leadership that it
 * knows of, in request metadata, so that a server whose time is over finds out from those it serves.
 */
import { Metadata } from '@grpc/grpc-js';
import { InvalidValueError, parseElectionName, withJson } from '@herald/core';
import type { ElectionName } from '@herald/core';
import { wireBounds } from './bounds.ts';
import { WireError } from './errors.ts';
import { decimalIn, textIn } from './metadata-values.ts';
import type { MetadataValues } from './metadata-values.ts';

/** The newest leadership that a caller knows of when it calls. */
export interface Caller {
  /** Whose leader it means to call. */
  readonly election: ElectionName;
  /** 0 to 2^32 − 1. */
  readonly lineage: number;
  /** 0 to 2^63 − 1. */
  readonly epoch: bigint;
}

/** Headers of a request as Node's HTTP servers give them, in lower case. */
export type HttpHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;

const keys = {
  election: 'herald-election',
  lineage: 'herald-lineage',
  epoch: 'herald-epoch',
} as const;

/**
 * Request metadata that tells what the caller knows.
 *
 * @param onto is added to, and returned; the entries of another caller are replaced.
 */
export function callerMetadata(caller: Caller, onto: Metadata = new Metadata()): Metadata {
  onto.set(keys.election, caller.election);
  onto.set(keys.lineage, String(caller.lineage));
  onto.set(keys.epoch, String(caller.epoch));
  return onto;
}

/**
 * Reads the election and token that a caller sent. Returns undefined if they are missing or malformed, as for a caller
 * that does not use Herald. Never throws.
 *
 * @param from Metadata of a gRPC call, or headers of an HTTP request.
 */
export function readCaller(from: Metadata | HttpHeaders): Caller | undefined {
  const metadata = isMetadata(from) ? from : valuesOf(from);
  try {
    const election = textIn(metadata, keys.election);
    const lineage = decimalIn(metadata, keys.lineage, BigInt(wireBounds.uint32Max));
    const epoch = decimalIn(metadata, keys.epoch, wireBounds.revisionMax);
    if (election === undefined || lineage === undefined || epoch === undefined) return undefined;
    return withJson({ election: parseElectionName(election), lineage: Number(lineage), epoch });
  } catch (thrown) {
    if (thrown instanceof WireError || thrown instanceof InvalidValueError) return undefined;
    throw thrown;
  }
}

/** Also that of another copy of grpc-js. */
function isMetadata(from: Metadata | HttpHeaders): from is Metadata {
  return typeof from['get'] === 'function';
}

function valuesOf(headers: HttpHeaders): MetadataValues {
  return { get: (key) => [headers[key] ?? []].flat() };
}
