/**
 * Leader records (`record.proto`). A record is encoded once, by the elector that issues it; whoever
 * forwards it carries those very bytes, so nothing here ever encodes a record that arrived.
 */
import { limits } from '@herald/core';
import type { Leader, LeaderRecord, SealedRecord, Version } from '@herald/core';
import { wireBounds } from './bounds.ts';
import { WireError, within } from './errors.ts';
import {
  address,
  bool,
  checkLine,
  electionName,
  inRange,
  line,
  metadata,
  nodeId,
  revision,
  uint32,
} from './fields.ts';
import { codecOf } from './proto.ts';
import { RecentlyDecoded } from './recently-decoded.ts';
import { converted, message, missing, optional, required } from './schema.ts';
import type { Field } from './schema.ts';
import type { RecordSigner } from './signing/record-signer.ts';

export const version: Field<Version> = message({
  lineage: uint32,
  epoch: revision,
  sequence: revision,
  renewal: uint32,
});

const leader = converted(
  message({
    id: nodeId,
    address: line(limits.addressBytesMax),
    electorAddress: optional(address, ''),
    metadata,
  }),
  ({ electorAddress, ...others }: Leader) => ({ ...others, electorAddress }),
  ({ id, address, electorAddress, metadata }): Leader =>
    electorAddress === undefined
      ? { id, address, metadata }
      : { id, address, electorAddress, metadata },
);

/** Rounded down: a validity must never be overstated. */
const validity: Field<number> = {
  write: (ms) => Math.floor(inRange(ms, limits.validityMsMax)),
  read: (ms: number) => inRange(ms, limits.validityMsMax),
};

const leaderRecord = converted(
  message({
    election: electionName,
    version,
    issuer: nodeId,
    leader: optional(leader),
    vacancy: optional(message({ unknownHolder: bool })),
    validityMs: validity,
  }),
  (record: LeaderRecord) => {
    const { election, version, issuer } = record;
    const base = {
      election,
      version,
      issuer,
      leader: undefined,
      vacancy: undefined,
      validityMs: 0,
    };
    return record.kind === 'leader'
      ? { ...base, leader: record.leader, validityMs: record.validityMs }
      : { ...base, vacancy: { unknownHolder: record.unknownHolder ?? false } };
  },
  ({ election, version, issuer, leader, vacancy, validityMs }): LeaderRecord => {
    // Decoders differ in which of two claims they would see; a record must read the same to all.
    if (leader && vacancy) throw new WireError('MALFORMED', 'claim', 'is made twice');
    if (leader) return { kind: 'leader', election, version, issuer, leader, validityMs };
    if (!vacancy) throw missing('leader');
    const vacant = { kind: 'vacancy', election, version, issuer } as const;
    return vacancy.unknownHolder ? { ...vacant, unknownHolder: true } : vacant;
  },
);

const recordCodec = codecOf('LeaderRecord', leaderRecord, limits.recordBytesMax);
const noSignature = Buffer.alloc(0);
const recentRecords = new RecentlyDecoded<SealedRecord>(wireBounds.recentRecordsMax);

/**
 * Encodes a record, once, and seals it. The sealed record holds what everyone will decode from these
 * bytes, e.g. whole milliseconds of validity, rounded down.
 *
 * @param signer Signs the bytes. An unsigned record is accepted only where signatures are not checked.
 * @throws WireError when the record breaks a rule or a limit that its readers would refuse it for.
 */
export function encodeRecord(record: LeaderRecord, signer?: RecordSigner): SealedRecord {
  const bytes = within('record', () => recordCodec.encode(record));
  if (signer === undefined) return decodeRecord(bytes, '', noSignature);
  return decodeRecord(bytes, signer.keyId, signer.sign(bytes));
}

/**
 * The record in `bytes`, all its parts checked. The sealed record holds a copy of the bytes, so that
 * keeping a record does not keep the network buffer that it came in. Whether the signature is one is not
 * looked at here: that is for a `RecordCheck` to say, before anybody believes the record.
 *
 * @param bytes at most `limits.recordBytesMax`
 * @param keyId at most `limits.nameBytesMax` bytes; empty when the record is not signed
 * @param signature at most 64 bytes; empty when the record is not signed
 * @throws WireError
 */
export function decodeRecord(
  bytes: Uint8Array,
  keyId: string,
  signature: Uint8Array,
): SealedRecord {
  const decode = (): SealedRecord => ({
    record: within('record', () => recordCodec.decode(bytes)),
    bytes: Buffer.from(bytes),
    keyId: within('keyId', () => checkLine(keyId, limits.nameBytesMax)),
    signature: signatureOf(signature),
  });
  // A forged copy of a record must not pass for the true one, nor the true one for the copy.
  const fits = (known: SealedRecord): boolean =>
    known.keyId === keyId && Buffer.compare(known.signature, signature) === 0;
  return recentRecords.get(bytes, decode, fits);
}

/**
 * A copy of a signature that has arrived.
 *
 * @throws WireError
 */
export function signatureOf(bytes: Uint8Array): Uint8Array {
  const { signatureBytesMax } = wireBounds;
  if (bytes.byteLength > signatureBytesMax) {
    const rule = `must be at most ${signatureBytesMax} bytes long, got ${bytes.byteLength}`;
    throw new WireError('LIMIT_EXCEEDED', 'signature', rule);
  }
  return bytes.byteLength === 0 ? noSignature : Buffer.from(bytes);
}

/** A sealed record with what changes at every hop. */
export interface CarriedRecord {
  readonly sealed: SealedRecord;
  /** Milliseconds since the record was issued, as the sender reckons them. */
  readonly ageMs: number;
  /** Links crossed before this one. */
  readonly hops: number;
}

interface RawCarried {
  readonly record: {
    readonly record: Uint8Array;
    readonly keyId: string;
    readonly signature: Uint8Array;
  } | null;
  readonly ageMs: number;
  readonly hops: number;
}

/** Without a table, which would take a third longer: every push and every answer has one. */
export const carriedRecord: Field<CarriedRecord> = {
  write: ({ sealed: { bytes, keyId, signature }, ageMs, hops }): RawCarried => ({
    record: { record: bytes, keyId, signature },
    ageMs: Math.min(ageMs, limits.ageMsMax),
    hops: Math.min(hops, limits.hopsMax),
  }),
  read: (raw: RawCarried | null) => {
    const { record, ageMs, hops } = required(raw);
    return {
      sealed: within('record', () => {
        const { record: bytes, keyId, signature } = required(record);
        return decodeRecord(bytes, keyId, signature);
      }),
      ageMs: within('ageMs', () => inRange(ageMs, limits.ageMsMax)),
      hops: within('hops', () => inRange(hops, limits.hopsMax)),
    };
  },
};
