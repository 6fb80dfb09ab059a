/** Which members know the newest change, and which do not. */
import type { Census, CensusEntry, MemberSummary, Version } from './contract.ts';

export interface Knowledge {
  readonly knowing: number;
  /** The number of members that have not left. */
  readonly all: number;
  readonly missing: readonly { readonly id: string; readonly why: string }[];
  /** Whether all reachable members know the change. */
  readonly isSettled: boolean;
}

export function knowledgeOf(census: Census, members: readonly MemberSummary[]): Knowledge {
  const { entries, newest } = census;
  const known = new Map(entries.map((entry) => [entry.nodeId, entry]));
  const standings = new Map(members.map(({ id, standing }) => [id, standing]));
  const expected = members.filter(({ standing }) => standing !== 'left').map(({ id }) => id);
  const all = new Set([...expected, ...known.keys()]);
  const missing = [...all].flatMap((id) => {
    if (standings.get(id) === 'unreachable') return [{ id, why: 'unreachable' }];
    const entry = known.get(id);
    if (entry === undefined) return [{ id, why: 'no answer' }];
    if (holds(entry, newest)) return [];
    const { version } = entry;
    return [{ id, why: version === undefined ? 'knows nothing' : `knows epoch ${version.epoch}` }];
  });
  const isSettled = missing.every(({ why }) => why === 'unreachable');
  return { knowing: all.size - missing.length, all: all.size, missing, isSettled };
}

/** The parts of a version that a renewal does not change. */
export function changeOf({ lineage, epoch, sequence }: Version): string {
  return [lineage, epoch, sequence].join('.');
}

export function holds({ version }: CensusEntry, change: Version): boolean {
  if (version === undefined) return false;
  const difference =
    version.lineage - change.lineage ||
    Number(BigInt(version.epoch) - BigInt(change.epoch)) ||
    Number(BigInt(version.sequence) - BigInt(change.sequence)) ||
    version.renewal - change.renewal;
  return difference >= 0;
}
