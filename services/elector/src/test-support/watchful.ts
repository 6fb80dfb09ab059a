/** Follows the electors of one process, and counts the leaderships that begin while another elector leads. */
import { runtimeOf } from '../candidacy.ts';
import type { Contestant } from './contest.ts';

interface LeaderCheck extends AsyncDisposable {
  readonly overlaps: number;
  /** How often that elector stopped leading. */
  interruptions(name: string): number;
}

export function checkOneLeader(contestants: readonly Contestant[]): LeaderCheck {
  const disposed = new AbortController();
  const terms: { readonly name: string; readonly isLeader: () => boolean }[] = [];
  let overlaps = 0;
  const follow = async ({ candidacy, name }: Contestant): Promise<void> => {
    for await (const { open } of runtimeOf(candidacy).campaign.terms(disposed.signal)) {
      if (terms.some(({ isLeader }) => isLeader())) overlaps++;
      terms.push({ name, isLeader: open.isLeader });
    }
  };
  const following = Promise.all(contestants.map(follow));
  return {
    get overlaps() {
      return overlaps;
    },
    interruptions: (name) => terms.filter((each) => each.name === name && !each.isLeader()).length,
    [Symbol.asyncDispose]: async () => {
      disposed.abort();
      await following;
    },
  };
}
