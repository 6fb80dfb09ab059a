/**
 * Revokes the leases of a will, for the guardian. HTTP/2 is loaded at the start, because loading it on demand would
 * delay the revocation.
 */
import { readFileSync } from 'node:fs';
import { connect, type ClientHttp2Session } from 'node:http2';
import { isIP, type LookupFunction } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { tryRead } from '@herald/base';
import {
  lookUpOrKeep,
  ofOwnFamilies,
  socketLookup,
  sortedLike,
  type Addresses,
} from '@herald/wire/look-up-host';
import type { EtcdUser } from '../etcd/sign-in.ts';
import { call, field, readField, status, varint } from './etcd-call.ts';
import type { Will } from './last-will.ts';
import { recordCrash } from './record-crash.ts';

/** The timeout for connecting to one etcd member and getting its answers. */
const revokeMsMax = 1_000;
/** A sign-in gets longer, because the member has just answered, and bcrypt is slow on purpose. */
const signInMsMax = 5_000;
/** Each sign-in costs etcd a bcrypt comparison, and a wrong password stays wrong. For each member. */
const signInsMax = 3;
const retryMs = 100;

/**
 * One member of etcd. It has its own token, because an address that has passed to another etcd must
 * not cost the sign-ins that the right members need.
 */
interface Member {
  readonly endpoint: string;
  readonly lookup: LookupFunction;
  token: string;
  signInCount: number;
  /** The leases that were still valid until this member revoked them. */
  readonly revoked: string[];
}

/** Tries one member after the other, until the leases are gone or must have expired. */
export async function revokeLeases(will: Will, diedAt: string): Promise<void> {
  if (will.leaseIds.length === 0) return;
  const members = will.endpoints.flatMap((endpoint) =>
    lookupsFor(will.addresses?.[endpoint]).map((lookup): Member => {
      // Try the elector's token first, because a sign-in costs 50 to 100 ms. But tokens expire, and
      // etcd forgets them at a restart or when the password changes.
      return { endpoint, lookup, token: will.token, signInCount: 0, revoked: [] };
    }),
  );
  // The elector has read the file at its start. If it has gone since, the default CAs may still do.
  const ca = will.tls.ca ?? will.caList ?? tryRead(() => will.caFile && readFileSync(will.caFile));
  const untilMs = performance.now() + will.ttlMs;
  while (performance.now() < untilMs) {
    for (const member of members) {
      const session = connect(member.endpoint, { ...will.tls, ca, lookup: member.lookup });
      session.on('error', () => undefined); // each call fails with it
      // After a failure another etcd member may succeed, or this one a moment later.
      const isDone = await revokeAt(session, member, will).catch(() => false);
      if (isDone) await recordCrash({ ...member, diedAt, session }, will);
      session.destroy();
      if (isDone) return;
    }
    await pause(retryMs);
  }
}

/**
 * Each address of a name may be another member (P15.7). So each gets a lookup that puts it first, and is tried in turn.
 */
function lookupsFor(kept: Addresses | undefined): readonly LookupFunction[] {
  if (kept === undefined) return [socketLookup()];
  const usable = ofOwnFamilies(kept);
  const firsts = usable.filter((address) => isIP(address) === isIP(usable[0] ?? ''));
  return firsts.map((first) =>
    socketLookup(async (host) =>
      sortedLike(ofOwnFamilies(await lookUpOrKeep(host, kept)), [first]),
    ),
  );
}

async function revokeAt(session: ClientHttp2Session, member: Member, will: Will): Promise<boolean> {
  const { clusterId, leaseIds, user } = will;
  for (;;) {
    const ends = leaseIds.map((id) => revoke(session, id, member, clusterId));
    if ((await Promise.all(ends)).every(Boolean)) return true;
    // Releases and proxies differ in the status by which they refuse a token.
    if (user === undefined || member.signInCount === signInsMax) return false;
    member.token = await signIn(session, user);
    member.signInCount++;
  }
}

/** @returns whether the lease is gone */
async function revoke(
  session: ClientHttp2Session,
  leaseId: string,
  member: Member,
  clusterId: string | undefined,
): Promise<boolean> {
  const ask = (method: string) =>
    call(session, method, firstField(leaseId), member.token, revokeMsMax);
  const revoked = await ask('Lease/LeaseRevoke');
  if (revoked.status === status.ok) member.revoked.push(leaseId);
  if (revoked.status !== status.notFound) return revoked.status === status.ok;
  if (clusterId === undefined) return true;
  // Another etcd does not know the lease either. An error names no cluster, but this answer's header does.
  const { message } = await ask('Lease/LeaseTimeToLive');
  return message.includes(Buffer.from(firstField(clusterId)));
}

/** Protobuf's field 1 as a varint: the lease id in a request, and the cluster id in a header. */
function firstField(id: string): readonly number[] {
  return [0x08, ...varint(BigInt(id))];
}

/** @returns the token; empty if etcd gives none, as when its authentication was switched off */
async function signIn(session: ClientHttp2Session, user: EtcdUser): Promise<string> {
  const request = [...field(1, user.username), ...field(2, user.password)];
  const { message } = await call(session, 'Auth/Authenticate', request, '', signInMsMax);
  return readField(message, 2).toString();
}
