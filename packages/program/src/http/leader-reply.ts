/**
 * A leader record over HTTP. Ages are rounded up and validities down, so that no reader trusts an answer for too
 * long.
 */
import {
  formatVersion,
  type Leader,
  type LeaderRecord,
  type RecordStatus,
  type Version,
} from '@herald/core';
import { z } from 'zod';
import { parsedBy } from '../option-schemas.ts';

const wholeMs = z.int().min(0);
const bigDecimal = z.string().regex(/^[0-9]{1,19}$/);

export const versionSchema = z
  .object({
    lineage: z.int().min(0),
    epoch: bigDecimal.describe('A 63-bit number in decimal. The fencing token is (lineage, epoch)'),
    sequence: bigDecimal,
    renewal: z.int().min(0),
  })
  .describe('Compared in this order: lineage, epoch, sequence, renewal');

export const leaderReplySchema = z
  .object({
    election: z.string(),
    status: z
      .enum(['current', 'expired', 'vacant'])
      .describe('expired: the last known leader, which may no longer lead; vacant: nobody leads'),
    version: versionSchema,
    leader: z
      .object({
        id: z.string(),
        address: z.string(),
        electorAddress: z.string().optional(),
        metadata: z.record(z.string(), z.string()),
      })
      .optional()
      .describe('Absent when vacant'),
    unknownHolder: z
      .literal(true)
      .optional()
      .describe("Vacant, because a candidate that is not Herald's holds the election"),
    ageMs: wholeMs.describe('How long ago the record was issued'),
    validForMs: wholeMs.describe('For how long it can still be true; 0 unless current'),
    hops: wholeMs.describe('Links that it crossed to this process'),
    issuer: z.string().describe('The elector that issued it'),
  })
  .describe('Who leads, how old that answer is, and for how long it is valid');

/** The type of the reply before it is converted to JSON. */
type LeaderReply = Omit<z.output<typeof leaderReplySchema>, 'version'> & {
  readonly version: Version;
};

export interface KnownLeader {
  readonly record: LeaderRecord;
  readonly status: RecordStatus;
  readonly ageMs: number;
  readonly validForMs: number;
  readonly hops: number;
}

/** Each field is named, so that a field that is added to the record is not published by accident. */
export function leaderReply(known: KnownLeader): LeaderReply {
  const { record, status, ageMs, validForMs, hops } = known;
  return {
    election: record.election,
    status,
    version: versionReply(record.version),
    ...(record.kind === 'leader' ? { leader: leaderFacts(record.leader) } : {}),
    ...(record.kind === 'vacancy' && record.unknownHolder ? { unknownHolder: true } : {}),
    ageMs: Math.ceil(ageMs),
    validForMs: Math.floor(validForMs),
    hops,
    issuer: record.issuer,
  };
}

export function versionReply({ epoch, lineage, renewal, sequence }: Version): Version {
  return { lineage, epoch, sequence, renewal };
}

function leaderFacts({ address, electorAddress, id, metadata }: Leader): LeaderReply['leader'] {
  return { id, address, electorAddress, metadata };
}

/**
 * The headers for a conditional request. The ETag is the record's version. The tag is weak, because age and validity
 * differ with each answer.
 */
export function cacheHeaders({ record, ageMs }: KnownLeader): Record<string, string> {
  return {
    age: String(Math.ceil(ageMs / 1_000)),
    etag: `W/"${formatVersion(record.version)}"`,
  };
}

/** Whether `If-None-Match` contains this tag, by the weak comparison of RFC 9110. */
export function matchesTag(ifNoneMatch: string | undefined, etag: string): boolean {
  const opaque = (tag: string): string => tag.trim().replace(/^W\//, '');
  const tags = ifNoneMatch?.split(',').map(opaque) ?? [];
  return tags.includes('*') || tags.includes(opaque(etag));
}

const epochMax = 2n ** 63n - 1n;
const lineageMax = 2n ** 32n - 1n;

/**
 * Parses `lineage.epoch.sequence.renewal`, as in tags and event ids.
 *
 * @throws Error that states the rule.
 */
export function parseVersion(text: string): Version {
  const parts = /^([0-9]{1,10})\.([0-9]{1,19})\.([0-9]{1,19})\.([0-9]{1,10})$/.exec(text);
  if (parts !== null) {
    const [lineage = 0n, epoch = 0n, sequence = 0n, renewal = 0n] = parts.slice(1).map(BigInt);
    const fits = [lineage, renewal].every((part) => part <= lineageMax);
    if (fits && epoch <= epochMax && sequence <= epochMax) {
      return { lineage: Number(lineage), epoch, sequence, renewal: Number(renewal) };
    }
  }
  throw new Error('must be lineage.epoch.sequence.renewal, e.g. 0.17.19.3');
}

export const versionText = parsedBy(parseVersion);
