/**
 * Finds the members that etcd's alarm CORRUPT concerns. Every member reports all alarms of the cluster, and to replace
 * the wrong one throws away a sound copy.
 */
import type { Inspection } from '@herald/elector/inspect-etcd';

export interface Corruption {
  readonly isOwn: boolean;
  readonly names: readonly string[];
}

/** Undefined if an alarm names no member. etcd gives the id 0 if it cannot tell which copy is wrong. */
export function corruptionIn({ ids, members, status }: Inspection): Corruption | undefined {
  const alarms = 'error' in status ? [] : status.errors.filter((each) => each.includes('CORRUPT'));
  const named = alarms.map((each) => /memberID: ?(\d+)/.exec(each)?.[1] ?? '0');
  // A cluster with this alarm may withhold its members, and a proxy has none.
  const listed = members?.length ? members : undefined;
  const isMember = (id: string): boolean => listed?.some(({ ID }) => ID === id) ?? id !== '0';
  if (ids === undefined || named.length === 0 || !named.every(isMember)) return undefined;
  const nameOf = (id: string): string =>
    listed?.find(({ ID }) => ID === id)?.name ?? BigInt(id).toString(16);
  return { isOwn: named.includes(ids.memberId), names: named.map(nameOf) };
}

export function judgeCorruption(corrupt: Corruption | undefined): [found: string, remedy: string] {
  // The alarm outlives the member that it names.
  const guide =
    "see etcd's guide to data corruption. " +
    'When "etcdctl endpoint hashkv --cluster" shows the same hash for all members, end the alarm: etcdctl alarm disarm';
  if (corrupt === undefined) {
    return [
      'has the alarm CORRUPT, which does not name the damaged member',
      `compare the data of all etcd members before you replace any: ${guide}`,
    ];
  }
  // etcd's periodic check compares each member only with its leader, which may be the damaged one.
  const ifAlone = `if its hash differs from that of the majority: ${guide}`;
  const names = corrupt.names.join(', ');
  return corrupt.isOwn
    ? ['found its data corrupt (alarm CORRUPT)', `replace this member ${ifAlone}`]
    : [
        `serves nobody, because ${names} has the alarm CORRUPT`,
        `keep this one, and replace ${names} ${ifAlone}`,
      ];
}
