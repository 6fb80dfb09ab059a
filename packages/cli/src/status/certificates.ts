/** Asks members when their certificates expire, and reports those that have expired or soon will. */
import { messageOf, pickSome } from '@herald/core';
import { visibleText } from '@herald/program';
import { timeLimit } from '@herald/program/clock';
import { expiriesOf } from '@herald/wire';
import type { CertificateExpiry, MemberInfo } from '@herald/wire';
import { standingOf } from '../ask/members.ts';
import { formatSpan, listNames } from '../output.ts';
import type { ClusterState, Look } from './cluster-state.ts';
import type { Problem } from './problems.ts';

/** Only a sample of nodes is asked, because each costs a handshake. Nodes usually share one folder, and the alert covers all. */
const nodesAskedMax = 32;
/** The result is reused for this long, because `herald top` refreshes every second. */
const askedEveryMs = 60_000;
/** As in the alert `HeraldCertificateEndsSoon`. */
const soonMs = 14 * 24 * 3_600_000;

export interface CertificatesState {
  readonly askedAtMs: number;
  readonly expiries: readonly HeldExpiry[];
  /** Nodes that could not be asked, because their certificate has expired. */
  readonly expiredNodes: readonly string[];
}

interface HeldExpiry extends CertificateExpiry {
  /** The id of a member, or `this command`. */
  readonly holder: string;
}

/** Undefined in plain text, unless an elector has certificates for etcd. Members of an earlier build report none. */
export async function askCertificates(
  members: readonly MemberInfo[],
  look: Look,
): Promise<CertificatesState | undefined> {
  const { before, connection, signal, timeoutMs } = look;
  const askedAtMs = new Date().getTime();
  const last = before?.certificates;
  if (last !== undefined && askedAtMs - last.askedAtMs < askedEveryMs) return last;

  const live = members.filter((each) => !['left', 'unreachable'].includes(standingOf(each)));
  const withRole = (role: string) => live.filter(({ contact }) => contact.role === role);
  const nodesMax = connection.tls === undefined ? 0 : nodesAskedMax;
  const asked = [...withRole('elector'), ...pickSome(withRole('node'), nodesMax, Math.random)];
  const expiries = expiriesOf(connection).map((each) => ({ holder: 'this command', ...each }));
  const expiredNodes: string[] = [];
  using limit = timeLimit(timeoutMs, signal);
  const ask = async ({ contact: { address, nodeId, role } }: MemberInfo): Promise<void> => {
    try {
      const question = { sampleSize: 1, withCertificates: true } as const;
      const answer = await connection.transport.members(address, limit, question);
      for (const each of answer.certificates ?? []) expiries.push({ holder: nodeId, ...each });
    } catch (error) {
      // Other checks report members that do not answer. For electors, they also report the cause.
      if (role === 'node' && /certificate.* has expired/.test(messageOf(error))) {
        expiredNodes.push(nodeId);
      }
    }
  };
  await Promise.all(asked.map(ask));
  signal.throwIfAborted();
  return expiries.length === 0 ? undefined : { askedAtMs, expiries, expiredNodes };
}

const remedy = 'renew it, for example with herald certs, and copy the files. No restart is needed';

export function expiredCertificates(
  { certificates }: ClusterState,
  nowMs: number,
): readonly Problem[] {
  const { expiredNodes = [], expiries = [] } = certificates ?? {};
  const expired = alike(expiries.filter(({ expiresAtMs }) => expiresAtMs <= nowMs));
  return [
    ...expired.map(
      ({ expiresAtMs, text }) => `${text} expired ${formatSpan(nowMs - expiresAtMs)} ago`,
    ),
    ...(expiredNodes.length === 0
      ? []
      : [`${listNames(expiredNodes.toSorted())}: the certificate or its CA has expired`]),
  ].map((problem) => ({ problem, remedy }));
}

export function expiringCertificates(
  { certificates }: ClusterState,
  nowMs: number,
): readonly string[] {
  const isSoon = ({ expiresAtMs }: HeldExpiry): boolean =>
    expiresAtMs > nowMs && expiresAtMs - nowMs < soonMs;
  return alike(certificates?.expiries.filter(isSoon) ?? []).map(
    ({ expiresAtMs, text }) => `${text} expires in ${formatSpan(expiresAtMs - nowMs)}; ${remedy}`,
  );
}

const fileNames: Readonly<Record<string, string>> = {
  cert: 'cert.pem',
  ca: 'ca.pem',
  'etcd-cert': 'etcd.pem',
  'etcd-ca': 'etcd-ca.pem',
};

/** A certificate that many members hold is reported once. The earliest comes first. */
function alike(expiries: readonly HeldExpiry[]): readonly { expiresAtMs: number; text: string }[] {
  const groups = new Map<string, { readonly first: HeldExpiry; readonly holders: string[] }>();
  for (const each of expiries.toSorted((a, b) => a.expiresAtMs - b.expiresAtMs)) {
    const key = `${each.file} ${each.expiresAtMs} ${each.subject}`;
    const group = groups.get(key) ?? { first: each, holders: [] };
    groups.set(key, group);
    group.holders.push(each.holder);
  }
  return Array.from(groups.values(), ({ first: { expiresAtMs, file, subject }, holders }) => {
    const text = `the certificate "${subject}" in ${fileNames[file] ?? file}`;
    return { expiresAtMs, text: `${listNames(holders.sort())}: ${visibleText(text)}` };
  });
}
