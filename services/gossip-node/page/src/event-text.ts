/** Texts for past events. */
import { formatSpan } from '@herald/core/wording';
import type { PastEvent } from './contract.ts';
import { counted, listed } from './texts.ts';

interface EventText {
  readonly tone: 'good' | 'bad' | 'plain';
  readonly headline: string;
  readonly detail: string;
}

export function describeEvent(event: PastEvent): EventText {
  const { kind, election = '', leaderId = 'nobody', epoch = '?', cause, withoutLeaderMs } = event;
  const { beganEarlier = false } = event;
  const unheardMs = silenceMs(event);
  const because = cause === undefined ? [] : [cause];
  const earlier = beganEarlier ? ['began before this node heard of it'] : [];
  switch (kind) {
    case 'leader': {
      const gap =
        withoutLeaderMs === undefined
          ? []
          : [
              `${formatSpan(withoutLeaderMs)} without a ${unheardMs === undefined ? 'leader' : 'lease'}`,
            ];
      const unheard =
        unheardMs === undefined ? [] : [`former leader last heard ${formatSpan(unheardMs)} before`];
      const times = event.wasMissed
        ? [`this node knew no leader for ${formatSpan(withoutLeaderMs ?? 0)}`]
        : [...unheard, ...gap];
      const detail = [`epoch ${epoch}`, ...earlier, ...times, ...because].join(' · ');
      return { tone: 'good', headline: `${leaderId} leads ${election}`, detail };
    }
    case 'vacant':
      return {
        tone: 'bad',
        headline: `Nobody leads ${election}`,
        detail: [...earlier, ...because].join(' · '),
      };
    case 'expired': {
      // A node that is cut off sees the same as with a leader that has failed.
      const headline = `No renewal of ${election} arrived from ${leaderId}`;
      return { tone: 'bad', headline, detail: because.join() };
    }
    case 'frozen':
      return {
        tone: 'plain',
        headline: `This node was frozen for ${formatSpan(unheardMs ?? 0)}`,
        detail: '',
      };
    case 'unreachable':
      return { tone: 'bad', ...membersOf(event, 'cannot be reached') };
    case 'left':
      return { tone: 'plain', ...membersOf(event, 'left') };
    case 'back':
      return { tone: 'good', ...membersOf(event, 'came back') };
    case 'joined':
      // A node that has just started cannot tell who has joined from who was there before it.
      return { tone: 'plain', ...membersOf(event, 'first seen') };
  }
}

/** For how long the former leader had been silent. Undefined after a hand-over, because it worked until then. */
function silenceMs({ endedInTime, unheardMs }: PastEvent): number | undefined {
  return endedInTime ? undefined : unheardMs;
}

function membersOf(
  { members = [], count = members.length, cause }: PastEvent,
  what: string,
): Pick<EventText, 'headline' | 'detail'> {
  const [only] = members;
  const because = cause === undefined ? '' : ` (${cause})`;
  if (count === 1 && only !== undefined)
    return { headline: `${only} ${what}${because}`, detail: '' };
  return {
    headline: `${counted(count, 'member')} ${what}${because}`,
    detail: listed(members, count, 5),
  };
}

/** Counts the leaderships of an election in these events, and adds up the gaps. Empty if there is none. */
export function describeLeaderships(events: readonly PastEvent[], election: string): string {
  const changes = events.filter((event) => event.kind === 'leader' && event.election === election);
  if (changes.length === 0) return '';
  // A leader whose record has expired can return in the same epoch. After a restore an epoch can recur, but not twice in a row.
  const count = changes.filter(({ epoch }, index) => epoch !== changes[index - 1]?.epoch).length;
  const ms = changes
    .filter(({ wasMissed }) => !wasMissed)
    .reduce((sum, each) => sum + (silenceMs(each) ?? each.withoutLeaderMs ?? 0), 0);
  const total = ms > 0 ? ` In total, nobody led for about ${formatSpan(ms)}.` : '';
  return `This node has seen ${counted(count, 'leadership')} of ${election}.${total}`;
}
