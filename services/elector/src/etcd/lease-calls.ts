/**
 * Grants and renews leases so that the TTL which is returned is certain: etcd keeps the lease for at least that long,
 * counted from the request.
 *
 * An answer from etcd itself is reliable, but one from `etcd grpc-proxy` is not. The proxy renews
 * at its own pace, and can mistake the late answer to one renewal for the answer to the next
 * (`recvKeepAlive` in etcd's `client/v3/lease.go`). If it loses etcd at that moment, the lease ends
 * seconds before its holder expects it. Behind a proxy, etcd is asked what is left of the lease. It
 * answers in whole seconds, rounded down, so the lease is one second longer than the TTL that is
 * returned.
 *
 * Rule P1.14: No answer counts for more than the lease was granted. A small excess is cut off, because a new Raft
 * leader rightly extends all leases (`Promote` in etcd's `server/lease/lessor.go`). An excess of more than an hour
 * counts as no answer, because cutting it off would mean "just renewed". An etcd before 3.4.32 or 3.5.14 can report 292
 * years while its Raft leader changes (`Demote` in that file), and a proxy can pass that on as its answer to a renewal.
 */
import { ElectorError } from '../errors.ts';
import type { EtcdConnection } from './connection.ts';
import { ImpossibleTtlError } from './etcd-errors.ts';
import type { RawHeader } from './session.ts';

const proxyExtraTtlSeconds = 1;
const excessSecondsMax = 3_600;

export interface GrantedLease {
  readonly leaseId: bigint;
  /** The TTL that etcd granted, which can be longer than the requested one. */
  readonly ttlMs: number;
}

interface LeaseAnswer {
  readonly header: RawHeader;
  readonly ID: string;
  /** In seconds; 0 or less when etcd does not know the lease. */
  readonly TTL: number;
}

export async function grantLease(
  connection: EtcdConnection,
  ttlSeconds: number,
  untilMs: number,
): Promise<LeaseAnswer> {
  const extraSeconds = (await connection.isProxy(untilMs)) ? proxyExtraTtlSeconds : 0;
  const answer = await connection.call('leaseGrant', { TTL: ttlSeconds + extraSeconds }, untilMs);
  return { ...answer, TTL: Number(answer.TTL) - extraSeconds };
}

export async function renewLease(
  connection: EtcdConnection,
  { leaseId, ttlMs }: GrantedLease,
  untilMs: number,
  knownTerm: string,
): Promise<LeaseAnswer> {
  const request = { ID: leaseId.toString() };
  const [answer, isProxy] = await Promise.all([
    connection.call('leaseKeepAlive', request, untilMs),
    connection.isProxy(untilMs),
  ]);
  const { header, ID, TTL } = isProxy
    ? await connection.call('leaseTimeToLive', request, untilMs)
    : answer;
  if (isEarlierTerm(header.raft_term, knownTerm)) {
    throw new ElectorError(
      'ETCD_UNREACHABLE',
      `etcd at ${connection.endpoint} has missed an election of its cluster`,
    );
  }
  return { header, ID, TTL: atMostGranted(Number(TTL), ttlMs / 1_000, connection) };
}

/** Asks what is left of any lease, also of another elector's. */
export async function readLease(
  connection: EtcdConnection,
  leaseId: bigint,
  untilMs: number,
): Promise<LeaseAnswer & { readonly grantedTTL: number }> {
  const answer = await connection.call('leaseTimeToLive', { ID: leaseId.toString() }, untilMs);
  const grantedTTL = Number(answer.grantedTTL);
  return { ...answer, grantedTTL, TTL: atMostGranted(Number(answer.TTL), grantedTTL, connection) };
}

function atMostGranted(left: number, granted: number, { endpoint }: EtcdConnection): number {
  if (left <= granted + excessSecondsMax) return Math.min(left, granted);
  const message = `etcd at ${endpoint} reports that ${left} s are left of a lease of ${granted} s`;
  throw new ImpossibleTtlError('ETCD_UNREACHABLE', message);
}

/**
 * Detects a response from a deposed Raft leader. Such a leader still renews leases, because that needs no quorum, but
 * its responses carry its old term. Term 0 means that the response has no term.
 */
export function isEarlierTerm(answered: string, known: string): boolean {
  return answered !== '0' && BigInt(answered) < BigInt(known);
}
