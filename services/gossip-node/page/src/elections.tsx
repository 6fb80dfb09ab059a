/** A row for each election: who leads, since when, and for how long that can still be true. */
import type { VNode } from 'preact';
import type { ElectionFacts, JobFacts } from './contract.ts';
import { jobText } from './job-text.ts';
import { leaderSummary } from './leader-summary.ts';
import { keepUnits } from './texts.ts';
import { useNow } from './use-now.ts';

/**
 * With more elections than this, the list has to be scrolled, so elections without a leader are
 * moved to the top.
 */
const unsortedMax = 6;

interface ElectionsProps {
  readonly elections: readonly ElectionFacts[];
  readonly jobs: readonly JobFacts[];
  /** When the node sent these elections. */
  readonly updatedAtMs: number;
  readonly isLost: boolean;
  readonly chosen: string | undefined;
  readonly choose: (election: string) => void;
}

export function Elections(props: ElectionsProps): VNode {
  const { elections, jobs, updatedAtMs, isLost, chosen, choose } = props;
  const nowMs = useNow(200);
  const hasLeader = ({ status }: ElectionFacts): number => Number(status === 'current');
  const sorted =
    elections.length > unsortedMax
      ? elections.toSorted((a, b) => hasLeader(a) - hasLeader(b))
      : elections;
  return (
    <section class="elections" aria-label="Elections">
      {elections.length === 0 && <p class="muted">This node has heard of no election yet.</p>}
      {sorted.map((facts) => {
        const { election, version, leader } = facts;
        const { tone, headline, detail, leaseLeft, leaseText } = leaderSummary(
          facts,
          nowMs - updatedAtMs,
          isLost,
        );
        const isChosen = election === chosen;
        const job = jobs.find((each) => each.election === election);
        return (
          <div key={election} class={`election ${tone} ${isChosen ? 'chosen' : ''}`}>
            {elections.length === 1 ? (
              <span class="name">{election}</span>
            ) : (
              <button class="name" aria-pressed={isChosen} onClick={() => choose(election)}>
                {election}
              </button>
            )}
            <strong role="status">{headline}</strong>
            <span class="detail">{keepUnits(detail)}</span>
            <span class="address">{leaseLeft > 0 ? leader?.address : ''}</span>
            <span class="epoch">epoch {version.epoch}</span>
            <span class="lease">
              <span class="bar">
                <span style={{ width: `${(100 * leaseLeft).toFixed(1)}%` }} />
              </span>
              {leaseText}
            </span>
            {job !== undefined && <span class="job">{keepUnits(jobText(job, Date.now()))}</span>}
          </div>
        );
      })}
    </section>
  );
}
