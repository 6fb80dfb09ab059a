/**
 * Counts what became of the leaders. Each prints lines of the form `KIND TTL INDEX WHAT`, to which Herald adds a
 * reason:
 *
 * - `leads`: its leadership has begun.
 * - `lost`: its leadership has ended.
 * - `revoked`: it has ended, because etcd took away a lease that was still valid (P1.11).
 * - `late`: it still leads 0.9 of the lease after it sent its last answered renewal, where Herald stops.
 */
export type Outcome = 'leads' | 'late' | 'lost' | 'revoked';

/** @param trials The lines of each trial. */
export function cellOf(
  trials: readonly (readonly string[])[],
  kind: string,
  ttlSeconds: number,
): string {
  const outcomes = trials.flatMap((lines) => {
    const byLeader = new Map<string, string>();
    for (const line of lines.filter((each) => each.startsWith(`${kind} ${ttlSeconds} `))) {
      const [, , index = '', what = ''] = line.split(' ');
      const before = byLeader.get(index);
      if (before !== 'lost' && before !== 'revoked') byLeader.set(index, what);
    }
    return [...byLeader.values()];
  });
  if (outcomes.length === 0) return '–';
  const count = (what: Outcome): number => outcomes.filter((each) => each === what).length;
  const others = (['late', 'revoked'] as const).filter((what) => count(what) > 0);
  return [
    `${count('lost')} of ${outcomes.length}`,
    ...others.map((what) => `${count(what)} ${what}`),
  ].join(', ');
}

/** Whether any leader with this lease has ended or was late. */
export function hasTrouble(trials: readonly (readonly string[])[], ttlSeconds: number): boolean {
  return trials.flat().some((line) => {
    const [, ttl, , what] = line.split(' ');
    return Number(ttl) === ttlSeconds && what !== 'leads';
  });
}
