/** Follows the history of the chosen election. The node decides how often that costs a call to an elector. */
import { useEffect, useState } from 'preact/hooks';
import type { ElectionHistory } from './contract.ts';
import { parseVisible } from './texts.ts';

/** The history of a leader that has led for a while seldom changes. */
const askEveryMs = { changing: 2_000, settled: 8_000 } as const;
const settlesAfterMs = 10_000;
/** The node tries three electors, for 2 s each. */
const answerWithinMs = 10_000;

/**
 * @param change Differs whenever the leader does, so that the page asks at once.
 * @returns undefined until the node has answered for this election
 */
export function useHistory(
  election: string,
  change: string,
  hasLeader: boolean,
): ElectionHistory | undefined {
  const [history, setHistory] = useState<ElectionHistory>();
  useEffect(() => {
    let isWanted = true;
    const settledAtMs = hasLeader ? performance.now() + settlesAfterMs : Infinity;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const ask = async (): Promise<void> => {
      const next = await fetchHistory(election);
      if (!isWanted) return;
      setHistory((last) =>
        next.problem !== undefined && next.leaderships.length === 0 && last?.election === election
          ? { ...last, problem: next.problem }
          : next,
      );
      const waitMs = askEveryMs[performance.now() < settledAtMs ? 'changing' : 'settled'];
      timer = setTimeout(() => void ask(), waitMs);
    };
    void ask();
    return () => {
      isWanted = false;
      clearTimeout(timer);
    };
  }, [election, change]);
  return history?.election === election ? history : undefined;
}

async function fetchHistory(election: string): Promise<ElectionHistory> {
  try {
    const path = `v1/elections/${encodeURIComponent(election)}/history`;
    const response = await fetch(path, { signal: AbortSignal.timeout(answerWithinMs) });
    const answer = parseVisible(await response.text()) as ElectionHistory & {
      readonly detail?: string;
    };
    if (response.ok) return answer;
    return { election, leaderships: [], problem: answer.detail ?? response.statusText };
  } catch {
    return { election, leaderships: [], problem: 'the node does not answer' };
  }
}
