/**
 * Asks all members whether they know the newest change. Because the whole fleet answers, the page asks only after a
 * change, and at growing intervals while a member is missing.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Census, CensusEntry, ElectionFacts, MemberSummary } from './contract.ts';
import { changeOf, holds, knowledgeOf } from './knowledge.ts';
import { parseVisible } from './texts.ts';
import { waveOf } from './wave.ts';

/** The delay before asking after a change of leader. By then nearly all members have the news. */
const afterChangeMs = 500;
/**
 * The delay before asking after the members have changed. It is longer, because members often fail
 * and return in groups.
 */
const afterMembersMs = 1_500;
/** Interval while an answer is missing. It doubles each time. */
const againMs = { min: 2_000, max: 32_000 } as const;

interface ElectionCensus {
  readonly election: string;
  readonly census?: Census;
  /** When the census arrived, by this machine's monotonic clock. */
  readonly atMs?: number;
  readonly earlier?: readonly CensusEntry[];
  readonly problem?: string;
}

export interface CensusQuery extends Omit<ElectionCensus, 'election'> {
  readonly ask: () => void;
}

/**
 * @param facts The election. Undefined while none is known.
 * @param isCountOpen Whether the node's own count lacks members.
 */
export function useCensus(
  facts: ElectionFacts | undefined,
  members: readonly MemberSummary[],
  isCountOpen: boolean,
): CensusQuery {
  const { election, version } = facts ?? {};
  const [answer, setAnswer] = useState<ElectionCensus>();
  const waitMs = useRef<number>(againMs.min);
  const ask = (): void => {
    if (election === undefined) return;
    void askAll(election).then((next) => setAnswer((last) => mergeAnswers(last, next)));
  };
  const askIn = (ms: number) => () => {
    const timer = setTimeout(ask, ms);
    return () => clearTimeout(timer);
  };
  const change = version && changeOf(version);
  useEffect(askIn(afterChangeMs), [election, change, isCountOpen]);
  const present = members.map(({ id, standing }) => `${id} ${standing}`).join();
  useEffect(askIn(afterMembersMs), [election, present]);
  useEffect(() => {
    if (answer === undefined) return;
    const { census, problem = '' } = answer;
    // A node reuses an answer for a second, so this answer may still be about the previous change.
    const isOfThis = census !== undefined && changeOf(census.newest) === change;
    if (problem === '' && isOfThis && knowledgeOf(census, members).isSettled) {
      waitMs.current = againMs.min;
      return;
    }
    const cancel = askIn(waitMs.current)();
    waitMs.current = Math.min(2 * waitMs.current, againMs.max);
    return cancel;
  }, [answer]);
  return answer?.election === election ? { ...answer, ask } : { ask };
}

/** Keeps the previous answers of the members if the new result contains none. */
function mergeAnswers(last: ElectionCensus | undefined, next: ElectionCensus): ElectionCensus {
  if (last?.census === undefined || last.election !== next.election) return next;
  const { census, earlier = [] } = last;
  if (next.census === undefined) return { ...last, ...next };
  if (changeOf(census.newest) !== changeOf(next.census.newest)) return next;
  const known = [...earlier, ...census.entries.filter((entry) => holds(entry, census.newest))];
  const latest = new Map(known.map((entry) => [entry.nodeId, entry]));
  return { ...next, earlier: [...latest.values()] };
}

async function askAll(election: string): Promise<ElectionCensus> {
  try {
    const path = `v1/elections/${encodeURIComponent(election)}/convergence?details`;
    const response = await fetch(path);
    const answer = parseVisible(await response.text()) as Census & { readonly detail?: string };
    if (!response.ok) return { election, problem: answer.detail ?? response.statusText };
    // A replay of the spread shows the members that came later at its end.
    const { allMs } = waveOf(answer.entries);
    const entries = answer.entries.map((each) => (each.isLate ? { ...each, ageMs: allMs } : each));
    return { election, census: { ...answer, entries }, atMs: performance.now() };
  } catch {
    return { election, problem: 'the node does not answer' };
  }
}
