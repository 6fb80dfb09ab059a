/** Reports the certificates of a cluster that have expired, or soon will. */
import { formatSpan } from '@herald/core/wording';
import { visibleText } from '@herald/program';
import { listNames } from '../output.ts';
import type { HeldExpiry } from './certificates.ts';
import type { ClusterState } from './cluster-state.ts';
import type { Problem } from './problem.ts';

/** As in the alert `HeraldCertificateEndsSoon`. */
const soonMs = 14 * 24 * 3_600_000;

/** etcd reads its CA only at its start. */
function remedyFor(file?: string): string {
  const restart =
    file === 'etcd-ca'
      ? "Then restart etcd's members one after the other"
      : 'Herald needs no restart';
  return `renew it, for example with herald certs, and copy the files. ${restart}`;
}

export function expiredCertificates(
  { certificates }: ClusterState,
  nowMs: number,
): readonly Problem[] {
  const { expiredNodes = [], expiries = [] } = certificates ?? {};
  const expired = alike(expiries.filter(({ expiresAtMs }) => expiresAtMs <= nowMs));
  const nodes = `${listNames(expiredNodes.toSorted())}: the certificate or its CA has expired`;
  return [
    ...expired.map(({ expiresAtMs, file, text }) => ({
      problem: `${text} expired ${formatSpan(nowMs - expiresAtMs)} ago`,
      remedy: remedyFor(file),
    })),
    ...(expiredNodes.length === 0 ? [] : [{ problem: nodes, remedy: remedyFor() }]),
  ];
}

export function expiringCertificates(
  { certificates }: ClusterState,
  nowMs: number,
): readonly string[] {
  const isSoon = ({ expiresAtMs }: HeldExpiry): boolean =>
    expiresAtMs > nowMs && expiresAtMs - nowMs < soonMs;
  return alike(certificates?.expiries.filter(isSoon) ?? []).map(
    ({ expiresAtMs, file, text }) =>
      `${text} expires in ${formatSpan(expiresAtMs - nowMs, 'down')}; ${remedyFor(file)}`,
  );
}

const fileNames: Readonly<Record<string, string>> = {
  cert: 'cert.pem',
  ca: 'ca.pem',
  'etcd-cert': 'etcd.pem',
  'etcd-ca': 'etcd-ca.pem',
};

/** A certificate that many members hold is reported once. The earliest comes first. */
function alike(
  expiries: readonly HeldExpiry[],
): readonly { expiresAtMs: number; file: string; text: string }[] {
  const groups = new Map<string, { readonly first: HeldExpiry; readonly holders: string[] }>();
  for (const each of expiries.toSorted((a, b) => a.expiresAtMs - b.expiresAtMs)) {
    const key = `${each.file} ${each.expiresAtMs} ${each.subject}`;
    const group = groups.get(key) ?? { first: each, holders: [] };
    groups.set(key, group);
    group.holders.push(each.holder);
  }
  return Array.from(groups.values(), ({ first: { expiresAtMs, file, subject }, holders }) => {
    const text = `the certificate "${subject}" in ${fileNames[file] ?? file}`;
    return { expiresAtMs, file, text: `${listNames(holders.sort())}: ${visibleText(text)}` };
  });
}
