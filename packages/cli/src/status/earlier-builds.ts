/** Electors before 0.7 have no list of conditions. This makes one from the texts in their status. */
import {
  conditionKinds,
  type Condition,
  type ConditionCode,
  type ElectionStatus,
} from '@herald/wire';

interface Texts {
  readonly noLastWillBecause?: string | undefined;
  readonly elections: readonly Pick<
    ElectionStatus,
    'checksPortOnly' | 'election' | 'idleBecause' | 'state' | 'trouble'
  >[];
}

/** These phrases tell the kind of an elector's trouble. Any other text counts as trouble with etcd. */
const phrases = [
  ['UNHEALTHY', 'health check'],
  ['CRASH_LOOP', 'crash-looping'],
  ['JOB_BLOCKED', 'herald runs'],
  ['TWIN', 'another elector'],
  ['CLUSTER_REFUSES', 'the cluster refuses'],
] as const;

const portOnly = 'a service that hangs keeps the leadership, since only its port is checked';

/** Such an elector does not report how long a condition has lasted, so `forMs` is 0. */
export function conditionsFromTexts({ elections, noLastWillBecause }: Texts): Condition[] {
  const found = new Map<string, Condition>();
  const add = (code: ConditionCode, text = '', election?: ElectionStatus['election']): void => {
    if (text === '') return;
    const [{ severity }, remedy] = [conditionKinds[code], remedyOf(code, text)];
    const key = `${code} ${text}`;
    const names = (found.get(key)?.elections ?? []).concat(election ?? []);
    found.set(key, { code, severity, elections: names, text, remedy, forMs: 0 });
  };
  add('NO_LAST_WILL', noLastWillBecause);
  for (const { checksPortOnly, election, idleBecause, state, trouble } of elections) {
    const [code = 'ETCD_UNREACHABLE'] = phrases.find(([, words]) => trouble.includes(words)) ?? [];
    // Only the first sentence of a refusal says what happened. The rest is advice.
    if (state === 'refusing') add('HISTORY_LOST', trouble.split('. ', 1)[0], election);
    else add(code, trouble, election);
    add('LEADER_IDLE', idleBecause, election);
    if (checksPortOnly) add('CHECKS_PORT_ONLY', portOnly, election);
  }
  return [...found.values()];
}

function remedyOf(code: ConditionCode, text: string): string {
  const { remedy } = conditionKinds[code];
  if (code === 'TWIN' && !text.includes('the id'))
    return 'start one of the two with an --advertise of its own (advertise in the library)';
  const isPaused = code === 'CRASH_LOOP' && !text.endsWith('of its start)');
  return isPaused ? `${remedy}. The elector tries again after the pause` : remedy;
}
