/** The lines that released commands print for some conditions of a single elector. Scripts may look for them. */
import type { ConditionCode } from '@herald/wire';
import type { CandidacyState, ElectorState } from './cluster-state.ts';
import type { Problem } from './problem.ts';

interface Line {
  readonly id: string;
  readonly elections: string;
  readonly text: string;
  readonly elector: ElectorState;
  /** The elector's state in the first of the elections. */
  readonly candidacy: CandidacyState | undefined;
}

export const releasedLines = new Map<string, (line: Line) => Partial<Problem>>(
  Object.entries({
    UNHEALTHY: ({ elections, id, text }) => ({
      problem: `${id} cannot lead ${elections}: ${text}`,
    }),
    CRASH_LOOP: ({ candidacy, elections, id, text }) => ({
      problem:
        candidacy?.state === 'leading' || candidacy?.state === 'waiting'
          ? `${id} stands for ${elections}, but ${text}`
          : `${id} cannot lead ${elections}: ${text}`,
    }),
    JOB_BLOCKED: ({ elections, id, text }) => ({
      problem: `${id} runs no job in ${elections}: ${text}`,
    }),
    TWIN: ({ elector, id, text }) => ({ problem: `${id} at ${elector.address}: ${text}` }),
    LEADER_IDLE: ({ candidacy, elections, id, text }) => ({
      problem: `${id} leads ${elections}, but might not be working: ${candidacy?.idleBecause ?? text}`,
    }),
    NO_LAST_WILL: ({ elector, id, text }) => ({
      problem: `${id} has no last will (${elector.noLastWillBecause ?? text})`,
      remedy:
        'if it is killed, a successor has to wait for its lease, and a command of herald run ' +
        "keeps running beside the successor's. Remove the cause, and restart the elector if this note stays",
    }),
  } satisfies Partial<Record<ConditionCode, (line: Line) => Partial<Problem>>>),
);
