/** Past events, newest first. */
import type { VNode } from 'preact';
import { formatMoment } from '@herald/core/wording';
import type { ElectionFacts, PastEvent } from './contract.ts';
import { describeEvent, describeLeaderships } from './event-text.ts';
import { keepUnits } from './texts.ts';

interface TimelineProps {
  readonly events: readonly PastEvent[];
  readonly facts: ElectionFacts | undefined;
  /** The node's time of day. */
  readonly dayMs: number;
}

export function Timeline({ events, facts, dayMs }: TimelineProps): VNode {
  const { election = '', status } = facts ?? {};
  // The sum leaves out a time without a leader that has not ended.
  const summary = status === 'current' ? describeLeaderships(events, election) : '';
  return (
    <section aria-label="What happened">
      <h2>What happened (UTC)</h2>
      {summary !== '' && <p class="muted">{keepUnits(summary)}</p>}
      {events.length === 0 && <p class="muted">Nothing since this node started.</p>}
      <ol class="timeline">
        {events.toReversed().map((event) => {
          const { tone, headline, detail } = describeEvent(event);
          return (
            <li class={tone}>
              <time dateTime={event.at}>{formatMoment(Date.parse(event.at), dayMs)}</time>
              <span class="what">{headline}</span>
              {detail !== '' && <span class="detail">{keepUnits(detail)}</span>}
            </li>
          );
        })}
      </ol>
    </section>
  );
}
