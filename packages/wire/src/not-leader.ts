/**
 * NOT_LEADER as a gRPC status or as HTTP headers, and back. Decides what such a refusal says twice: google.rpc.Status for
 * programs that know nothing of Herald, and plain metadata for those that do, with the record's bytes
 * as they were issued. Readers use the plain metadata, and the rich status where that is absent.
 *
 * A refusal that breaks a rule in any part is read as none: what its sender says is worth nothing then,
 * and the caller is left with the error that it is.
 */
import { Metadata, status } from '@grpc/grpc-js';
import type { StatusObject } from '@grpc/grpc-js';
import { InvalidValueError, limits, parseElectionName, withJson } from '@herald/core';
import type { ElectionName, LeaderClaim } from '@herald/core';
import { wireBounds } from './bounds.ts';
import { WireError } from './errors.ts';
import { inRange } from './fields.ts';
import { bytesIn, decimalIn, textIn } from './metadata-values.ts';
import type { MetadataValues } from './metadata-values.ts';
import { codecOf } from './proto.ts';
import { carriedRecord } from './record-messages.ts';
import type { CarriedRecord } from './record-messages.ts';
import { decodeRichStatus, encodeRichStatus } from './rich-status.ts';

/** A call was refused before it ran, because the server does not lead. */
export interface NotLeader {
  /** Name of the election. */
  readonly election: ElectionName;
  /**
   * The best record known to the one who refuses, as issued, so that it can be verified; undefined when
   * it knows none. It may be a vacancy or have expired: its version says whether it is news.
   */
  readonly known: CarriedRecord | undefined;
  /**
   * Set when `known` names nobody to call instead: a lookup or a call makes sense after this many
   * milliseconds, whole ones, 0 to `limits.validityMsMax`.
   */
  readonly retryAfterMs: number | undefined;
}

const carriedCodec = codecOf('CarriedRecord', carriedRecord, wireBounds.trailersBytesMax);
const reason = 'NOT_LEADER';
const domain = 'herald';

/** Trailing metadata of a refusal. */
const keys = {
  reason: 'herald-reason',
  election: 'herald-election',
  leader: 'herald-leader-bin',
  retryAfterMs: 'herald-retry-after-ms',
  /** Only in HTTP. */
  epoch: 'herald-epoch',
  richStatus: 'grpc-status-details-bin',
} as const;

/**
 * The status that refuses a call: FAILED_PRECONDITION, since to repeat it here would not help. A handler
 * may end its call with it as it is; its trailers take less than 8 KiB, which every gRPC accepts.
 *
 * @throws WireError when `retryAfterMs` is out of its range.
 */
export function notLeaderStatus(refusal: NotLeader): StatusObject {
  const { election, known } = refusal;
  const retryAfterMs = inWhole(refusal.retryAfterMs);
  const code = status.FAILED_PRECONDITION;
  const details = describe(refusal);
  const metadata = new Metadata();
  metadata.set(keys.reason, reason);
  metadata.set(keys.election, election);
  if (known !== undefined) metadata.set(keys.leader, carriedCodec.encode(known));
  if (retryAfterMs !== undefined) metadata.set(keys.retryAfterMs, String(retryAfterMs));
  const errorInfo = { reason, domain, metadata: factsOf(refusal) };
  const rich = encodeRichStatus({ code, message: details, errorInfo, retryAfterMs });
  metadata.set(keys.richStatus, rich);
  return { code, details, metadata };
}

/** The headers of a refusal in HTTP. They name the epoch of the record only, because proxies limit the size of headers. */
export function notLeaderHeaders({
  election,
  known,
  retryAfterMs,
}: NotLeader): Record<string, string> {
  return {
    [keys.reason]: reason,
    [keys.election]: election,
    ...(known !== undefined && { [keys.epoch]: String(known.sealed.record.version.epoch) }),
    ...(retryAfterMs !== undefined && { [keys.retryAfterMs]: String(retryAfterMs) }),
  };
}

/** Reads what `notLeaderHeaders` wrote; undefined for other headers, and for those that break a rule. Never throws. */
export function readNotLeaderHeaders(
  headers: MetadataValues,
): { readonly epoch: bigint | undefined; readonly retryAfterMs: number } | undefined {
  try {
    if (textIn(headers, keys.reason) !== reason) return undefined;
    const retryAfterMs = decimalIn(headers, keys.retryAfterMs, BigInt(limits.validityMsMax));
    const epoch = decimalIn(headers, keys.epoch, wireBounds.revisionMax);
    return { epoch, retryAfterMs: Number(retryAfterMs ?? 0n) };
  } catch (thrown) {
    if (thrown instanceof WireError) return undefined;
    throw thrown;
  }
}

/**
 * What a call that failed was refused for, or undefined when that was anything but NOT_LEADER, or is told
 * in a way that breaks a rule. Never throws, whatever arrived.
 */
export function readNotLeader(error: {
  readonly code?: number | undefined;
  readonly metadata?: Metadata | undefined;
}): NotLeader | undefined {
  const { code, metadata } = error;
  if (code !== status.FAILED_PRECONDITION || metadata === undefined) return undefined;
  try {
    if (metadata.get(keys.reason).length === 0) return fromRichStatus(metadata);
    return textIn(metadata, keys.reason) === reason ? fromPlainMetadata(metadata) : undefined;
  } catch (thrown) {
    if (thrown instanceof WireError || thrown instanceof InvalidValueError) return undefined;
    throw thrown;
  }
}

function fromPlainMetadata(metadata: Metadata): NotLeader | undefined {
  const election = parseElectionName(textIn(metadata, keys.election) ?? '');
  const bytes = bytesIn(metadata, keys.leader);
  const known = bytes && withJson(carriedCodec.decode(bytes));
  if (known !== undefined && known.sealed.record.election !== election) return undefined;
  const retryAfterMs = decimalIn(metadata, keys.retryAfterMs, BigInt(limits.validityMsMax));
  return { election, known, retryAfterMs: inWhole(retryAfterMs) };
}

/** Names and numbers without the record's bytes cannot be verified, so they name no leader. */
function fromRichStatus(metadata: Metadata): NotLeader | undefined {
  const bytes = bytesIn(metadata, keys.richStatus);
  if (bytes === undefined) return undefined;
  const { errorInfo, retryAfterMs } = decodeRichStatus(bytes);
  if (errorInfo?.reason !== reason || errorInfo.domain !== domain) return undefined;
  return {
    election: parseElectionName(errorInfo.metadata['election'] ?? ''),
    known: undefined,
    retryAfterMs: inWhole(retryAfterMs),
  };
}

/** @throws WireError unless it is a time that a reader would accept. */
function inWhole(ms: bigint | number | undefined): number | undefined {
  return ms === undefined ? undefined : Math.ceil(inRange(Number(ms), limits.validityMsMax));
}

/** For people and for programs that do not read records. */
function factsOf(refusal: NotLeader): Record<string, string> {
  const { election, known } = refusal;
  if (known === undefined) return { election };
  const { lineage, epoch, sequence } = known.sealed.record.version;
  const leader = leaderToCall(refusal);
  return {
    election,
    lineage: String(lineage),
    epoch: String(epoch),
    sequence: String(sequence),
    ...(leader === undefined ? {} : { leader_id: leader.id, leader_address: leader.address }),
  };
}

/** Without the leader's address: a foreign candidate's may be long, and trailers are not. */
function describe(refusal: NotLeader): string {
  const { election, known, retryAfterMs } = refusal;
  const leader = leaderToCall(refusal);
  if (leader !== undefined && known !== undefined) {
    const { epoch } = known.sealed.record.version;
    return `not the leader of ${election}: ${leader.id} leads it at epoch ${epoch}`;
  }
  const when = retryAfterMs === undefined ? 'later' : `after ${Math.ceil(retryAfterMs)} ms`;
  return `not the leader of ${election}, and no other is known: ask again ${when}`;
}

function leaderToCall({ known, retryAfterMs }: NotLeader): LeaderClaim['leader'] | undefined {
  const record = known?.sealed.record;
  return retryAfterMs === undefined && record?.kind === 'leader' ? record.leader : undefined;
}
