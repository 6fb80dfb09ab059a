/** Reads from etcd's keys and from its log whether a leader with `surviveOutageMs` is ready for an outage. */
import type { Program } from '@herald/testbed';

interface StoredKey {
  readonly key: string;
  readonly value: string;
  readonly createRevision: bigint;
}

/**
 * How many backers the first candidate of the election has named, or 0 while one of them has no pulse.
 *
 * @param keys All keys of the cluster.
 */
export function countBackers(keys: readonly StoredKey[], election: string): number {
  const [first] = keys
    .filter(({ key }) => key.split('/').at(-2) === election)
    .sort((a, b) => Number(a.createRevision - b.createRevision));
  const lists = keys
    .filter(({ key }) => keys.some((pulse) => pulse.key === `${key}.pulse`))
    .map(({ key, value }) => ({
      lease: key.split('/').at(-1),
      ...(JSON.parse(value) as { readonly process: string; readonly backers: readonly string[] }),
    }));
  const { backers = [] } = lists.find(({ lease }) => first?.key.endsWith(`/${lease}`)) ?? {};
  const areAlive = backers.every((backer) => lists.some(({ process }) => process === backer));
  return areAlive ? backers.length : 0;
}

/** How many backers etcd has confirmed to this leader. Until that answer arrives, pledges do not count (P1.17). */
export function countConfirmed(leader: Pick<Program, 'loggedSoFar'> | undefined): number {
  const backers = leader?.loggedSoFar('backers named').at(-1)?.['backers'];
  return Array.isArray(backers) ? backers.length : 0;
}
