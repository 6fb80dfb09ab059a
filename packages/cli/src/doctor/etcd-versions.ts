/**
 * The known bugs of etcd releases that harm an elector. They come from etcd's change logs (github.com/etcd-io/etcd,
 * CHANGELOG/CHANGELOG-3.*.md).
 */

/**
 * A bug in etcd. If `fixedIn` lists no release of a minor version (3.4 or later), that minor version never had the bug.
 */
interface EtcdBug {
  /** The bug's effect, as the end of a sentence that begins "it can …". */
  readonly does: string;
  /** The release that fixed the bug, for each minor version. */
  readonly fixedIn: readonly string[];
  /** The numbers of etcd's issues and pull requests, or a CVE id. */
  readonly source: string;
}

export const etcdBugs: readonly EtcdBug[] = [
  {
    does: 'revoke renewed leases after its Raft leader was paused',
    // The releases in `fixedIn` make this bug rare, but do not rule it out.
    fixedIn: ['3.4.31', '3.5.13'],
    source: '#12528, #15247',
  },
  {
    does: 'confirm renewals of leases that it has just revoked',
    fixedIn: ['3.4.38', '3.5.23', '3.6.5'],
    source: '#20590',
  },
  {
    does: 'answer with old data after a pause',
    fixedIn: ['3.4.42', '3.5.28', '3.6.9'],
    source: '#20418, #21375',
  },
  {
    does: 'go back to an earlier revision after a crash',
    fixedIn: ['3.4.32', '3.5.14'],
    source: '#17780',
  },
  {
    does: 'damage its data while it defragments',
    fixedIn: ['3.4.38', '3.5.23', '3.6.5'],
    source: '#20271',
  },
  {
    does: 'hold different data on different members',
    fixedIn: ['3.4.22', '3.5.6'],
    source: '#13766, #14648, #14733',
  },
  {
    does: 'lose confirmed writes when its only member crashes',
    fixedIn: ['3.4.21', '3.5.5'],
    source: '#14370',
  },
  {
    // Electors read through transactions, and the affected releases refuse transactions while the
    // alarm NOSPACE is raised.
    does: 'refuse reads when it is full, ending all leaderships',
    fixedIn: ['3.4.20', '3.5.7'],
    source: '#13435, #14254, #14884',
  },
  {
    does: 'let users change keys without permission',
    fixedIn: ['3.4.42', '3.5.28', '3.6.9'],
    source: 'CVE-2026-33343',
  },
];

/**
 * The oldest version that Herald was tested with, and the oldest that still gets fixes. 3.4.45 was the last release of
 * 3.4.
 */
const triedMin = '3.4';
const maintainedMin = '3.5';

/** Returns the known problems of this version of etcd and their remedy, or undefined if there are none. */
export function judgeVersion(
  version: string,
): readonly [found: string, remedy: string] | undefined {
  const isMaintained = !isBefore(version, maintainedMin);
  const bugs = etcdBugs.filter(({ fixedIn }) =>
    fixedIn.some((fixed) => minorOf(fixed) === minorOf(version) && isBefore(version, fixed)),
  );
  const complaints = [
    ...(isBefore(version, triedMin) ? [`is older than ${triedMin}, which Herald needs`] : []),
    ...(isMaintained ? [] : ['gets no more fixes']),
    ...(bugs.length === 0 ? [] : [`can ${bugs.map(({ does }) => does).join('; ')}`]),
  ];
  if (complaints.length === 0) return undefined;
  const target = advisedOf(isMaintained ? minorOf(version) : maintainedMin);
  const way = isMaintained ? '' : ', one minor version after the other';
  return [
    `version ${version} ${complaints.join(', and ')}`,
    `upgrade it to ${target} or later${way}`,
  ];
}

/**
 * Ranges of releases in which only root may call `Status` if authentication is on. The end of each range is excluded.
 */
const statusForRootOnly = [
  ['3.4.42', '3.5.0'],
  ['3.5.28', '3.5.32'],
  ['3.6.0', '3.6.12'],
] as const;

/**
 * Whether this version refuses `Status` to the electors' user. Electors use the answer of `Status` to detect a restore.
 */
export function isStatusForRootOnly(version: string): boolean {
  return statusForRootOnly.some(([from, to]) => !isBefore(version, from) && isBefore(version, to));
}

/** Whether this version refuses a renewal without an auth token (`checkLeaseRenew` in etcd). */
export function needsTokenToRenew(version: string): boolean {
  const since = ['3.4.42', '3.5.28'].find((each) => minorOf(each) === minorOf(version));
  return !isBefore(version, since ?? '3.6.9');
}

/** The releases that docs/INSTALL.md recommends. They also have security fixes, whose lack is no complaint here. */
const advised = ['3.5.33', '3.6.14', '3.7.1'];

function advisedOf(minor: string): string {
  return advised.find((version) => minorOf(version) === minor) ?? `${minor}.0`;
}

function minorOf(version: string): string {
  return version.split('.', 2).join('.');
}

function isBefore(version: string, other: string): boolean {
  return version.localeCompare(other, 'en', { numeric: true }) < 0;
}
