/** Texts for past events. */
import { formatSpan } from '@herald/core/wording';
import type { PastEvent } from './contract.ts';
import { counted, listed } from './texts.ts';

export interface EventText {
  readonly tone: 'good' | 'bad' | 'plain';
  readonly headline: string;
  readonly detail: string;
}

export function describeEvent(event: PastEvent): EventText {
  const { kind, election = '', leaderId = 'nobody', epoch = '?', cause, withoutLeaderMs } = event;
  const { beganEarlier = false, unheardMs } = event;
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
      const detail = [`epoch ${epoch}`, ...earlier, ...unheard, ...gap, ...because].join(' · ');
      return { tone: 'good', headline: `${leaderId} leads ${election}`, detail };
    }
    case 'vacant':
      return {
        tone: 'bad',
        headline: `Nobody leads ${election}`,
        detail: [...earlier, ...because].join(' · '),
      };
    case 'expired': {
      const headline = `${leaderId} no longer renews its lease of ${election}`;
      return { tone: 'bad', headline, detail: because.join() };
    }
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

/** The number of leaderships of an election in these events, and the time without a leader, from when each was last heard. */
export function withoutLeader(
  events: readonly PastEvent[],
  election: string,
): { readonly changes: number; readonly ms: number } {
  const changes = events.filter((event) => event.kind === 'leader' && event.election === election);
  return {
    // A leader whose record has expired can return in the same epoch. After a restore an epoch can recur, but not twice in a row.
    changes: changes.filter(({ epoch }, index) => epoch !== changes[index - 1]?.epoch).length,
    ms: changes.reduce(
      (sum, { unheardMs, withoutLeaderMs = 0 }) => sum + (unheardMs ?? withoutLeaderMs),
      0,
    ),
  };
}
