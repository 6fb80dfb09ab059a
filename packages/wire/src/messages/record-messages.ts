/**
 * Leader records (`record.proto`). A record is encoded once, by the elector that issues it. Members
 * forward those exact bytes, so a received record is never encoded again.
 */
import {
  isSameChange,
  limits,
  type Leader,
  type LeaderClaim,
  type LeaderRecord,
  type SealedRecord,
  type Version,
} from '@herald/core';
import type { ProtoMessages } from '../../generated/messages.js';
import { wireBounds } from '../base/bounds.ts';
import { WireError, within } from '../base/errors.ts';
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
} from '../codec/fields.ts';
import { ownedCopy } from '../base/owned-copy.ts';
import { codecOf } from '../codec/proto.ts';
import { RecentlyDecoded } from '../codec/recently-decoded.ts';
import { converted, message, missing, optional, required, type Field } from '../codec/schema.ts';
import type { RecordSigner } from '../signing/record-signer.ts';

export const version: Field<Version, ProtoMessages['Version']> = message({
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
  ({ id, address, electorAddress, metadata }: Leader) => ({
    id,
    address,
    electorAddress,
    metadata,
  }),
  ({ id, address, electorAddress, metadata }): Leader =>
    electorAddress === undefined
      ? { id, address, metadata }
      : { id, address, electorAddress, metadata },
);

/** Rounded down: a validity must never be overstated. */
const validity: Field<number, number> = {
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
    failedCheck: optional(bool),
    stampLead: optional(uint32),
  }),
  (record: LeaderRecord) => {
    const { election, version, issuer, stampLead } = record;
    const isLed = record.kind === 'leader';
    return {
      election,
      version,
      issuer,
      stampLead,
      leader: isLed ? record.leader : undefined,
      vacancy: isLed ? undefined : { unknownHolder: record.unknownHolder ?? false },
      validityMs: isLed ? record.validityMs : 0,
      failedCheck: isLed ? record.hasFailedCheck : undefined,
    };
  },
  (fields): LeaderRecord => {
    const { election, version, issuer, leader, vacancy, validityMs, failedCheck, stampLead } =
      fields;
    const base = { election, version, issuer, ...(stampLead && { stampLead }) };
    // A record with both a leader and a vacancy is rejected. Decoders would disagree about which of
    // the two wins, but a record must mean the same to every reader.
    if (leader && vacancy) throw new WireError('MALFORMED', 'claim', 'is made twice');
    if (leader) {
      const claim = { kind: 'leader', ...base, leader, validityMs } as const;
      return failedCheck === true ? { ...claim, hasFailedCheck: true } : claim;
    }
    if (!vacancy) throw missing('leader');
    const vacant = { kind: 'vacancy', ...base } as const;
    return vacancy.unknownHolder ? { ...vacant, unknownHolder: true } : vacant;
  },
);

const recordCodec = codecOf('LeaderRecord', leaderRecord, limits.recordBytesMax);
const noSignature = Buffer.alloc(0);
const recentRecords = new RecentlyDecoded<SealedRecord>(wireBounds.recentRecordsMax);

/**
 * Encodes a record, once, and seals it. The sealed record holds what everyone will decode from
 * these bytes, e.g. whole milliseconds of validity, rounded down.
 *
 * @param signer Signs the bytes. An unsigned record is accepted only where signatures are not
 * checked.
 * @param held The record that this one replaces. A mere renewal of it is not decoded again, because
 * all its other fields have been checked.
 * @throws WireError if the record violates a rule or limit, so that readers would reject it.
 */
export function encodeRecord(
  record: LeaderRecord,
  signer?: RecordSigner,
  held?: LeaderRecord,
): SealedRecord {
  const bytes = within('record', () => recordCodec.encode(record));
  const [keyId, signature] = [signer?.keyId ?? '', signer?.sign(bytes) ?? noSignature];
  if (record.kind !== 'leader' || held?.kind !== 'leader' || !isRenewal(record, held)) {
    return decodeRecord(bytes, keyId, signature);
  }
  const version = { ...held.version, renewal: record.version.renewal };
  const renewed = { ...held, version, validityMs: Math.floor(record.validityMs) };
  return { record: renewed, bytes: ownedCopy(bytes), keyId, signature };
}

/** Whether the records differ only in the number of the renewal and in their validity. */
function isRenewal(next: LeaderClaim, held: LeaderClaim): boolean {
  const [a, b] = [next.leader, held.leader];
  return (
    next.election === held.election &&
    next.issuer === held.issuer &&
    next.stampLead === held.stampLead &&
    next.hasFailedCheck === held.hasFailedCheck &&
    isSameChange(next.version, held.version) &&
    a.id === b.id &&
    a.address === b.address &&
    a.electorAddress === b.electorAddress &&
    Object.keys(a.metadata).length === Object.keys(b.metadata).length &&
    Object.entries(a.metadata).every(([key, value]) => b.metadata[key] === value)
  );
}

/**
 * Decodes and validates a record. The result holds a copy of the bytes, so that it does not keep
 * the network buffer alive. The signature is not verified here. A `RecordCheck` must do that before
 * the record is used.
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
    bytes: ownedCopy(bytes),
    keyId: within('keyId', () => checkLine(keyId, limits.nameBytesMax)),
    signature: signatureOf(signature),
  });
  // A forged copy and the genuine record must not be confused in the cache.
  const fits = (known: SealedRecord): boolean =>
    known.keyId === keyId && Buffer.compare(known.signature, signature) === 0;
  return recentRecords.get(bytes, decode, fits);
}

/**
 * Returns a copy of a received signature.
 *
 * @throws WireError
 */
export function signatureOf(bytes: Uint8Array): Uint8Array {
  const { signatureBytesMax } = wireBounds;
  if (bytes.byteLength > signatureBytesMax) {
    const rule = `must be at most ${signatureBytesMax} bytes long, got ${bytes.byteLength}`;
    throw new WireError('LIMIT_EXCEEDED', 'signature', rule);
  }
  return bytes.byteLength === 0 ? noSignature : ownedCopy(bytes);
}

/** A sealed record with the fields that change at every hop. */
export interface CarriedRecord {
  readonly sealed: SealedRecord;
  /** Milliseconds since the record was issued, as estimated by the sender. */
  readonly ageMs: number;
  /** How many hops between members the record made before this one. */
  readonly hops: number;
}

type ProtoCarried = ProtoMessages['CarriedRecord'];

/** In a push, a field that was not sent is undefined. */
interface RawCarried extends Partial<Omit<ProtoCarried, 'record'>> {
  readonly record?: Partial<ProtoCarried['record']> | null;
}

/**
 * Encoded and decoded by hand, because every push and every answer carries a record, and the
 * generic code for field tables would take a third longer.
 */
export const carriedRecord: Field<CarriedRecord, ProtoCarried> = {
  write: ({ sealed: { bytes, keyId, signature }, ageMs, hops }): ProtoCarried => ({
    record: { record: bytes, keyId, signature },
    ageMs: Math.min(ageMs, limits.ageMsMax),
    hops: Math.min(hops, limits.hopsMax),
  }),
  read: (raw: RawCarried | null) => {
    const { record, ageMs = 0, hops = 0 } = required(raw);
    return {
      sealed: within('record', () => {
        const {
          record: bytes = Buffer.alloc(0),
          keyId = '',
          signature = noSignature,
        } = required(record);
        return decodeRecord(bytes, keyId, signature);
      }),
      ageMs: within('ageMs', () => inRange(ageMs, limits.ageMsMax)),
      hops: within('hops', () => inRange(hops, limits.hopsMax)),
    };
  },
};
