/** Past events, newest first. */
import type { VNode } from 'preact';
import { formatSpan } from '@herald/core/wording';
import type { ElectionFacts, PastEvent } from './contract.ts';
import { describeEvent, withoutLeader } from './event-text.ts';
import { counted } from './texts.ts';

const clock = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' });
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });

export interface TimelineProps {
  readonly events: readonly PastEvent[];
  /** The chosen election. */
  readonly facts: ElectionFacts | undefined;
}

export function Timeline({ events, facts }: TimelineProps): VNode {
  const { election = '', status } = facts ?? {};
  const { changes, ms } = withoutLeader(events, election);
  const today = day.format(new Date());
  return (
    <section aria-label="What happened">
      <h2>What happened</h2>
      {/* The sum leaves out a time without a leader that has not ended. */}
      {changes > 0 && status === 'current' && (
        <p class="muted">
          This node has seen {counted(changes, 'leadership')} of {election}
          {ms > 0 && `, with up to ${formatSpan(ms)} between them`}
        </p>
      )}
      {events.length === 0 && <p class="muted">Nothing since this node started.</p>}
      <ol class="timeline">
        {events.toReversed().map((event) => {
          const { tone, headline, detail } = describeEvent(event);
          const at = new Date(event.at);
          const date = day.format(at);
          return (
            <li class={tone}>
              <time dateTime={event.at}>
                {date === today ? '' : `${date} `}
                {clock.format(at)}
              </time>
              <span class="what">{headline}</span>
              {detail !== '' && <span class="detail">{detail}</span>}
            </li>
          );
        })}
      </ol>
    </section>
  );
}
