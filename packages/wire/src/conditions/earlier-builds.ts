/**
 * The only place where a program reads the text of a condition. Each function takes the value from its field, and falls back on
 * the words with which earlier builds say the same.
 */
import { idTakenWording, type RefuseFrame } from '@herald/core';
import type { Condition } from '../messages/condition-messages.ts';
import type { ElectionStatus, StatusResponse } from '../messages/elector-messages.ts';
import { releasedTexts } from './released-texts.ts';
import { conditionKinds, remedyOf, type ConditionCode, type Variant } from './table.ts';

/** Before 0.7, an elector has only texts. These words tell their codes, and any other text is about etcd. */
const phrases = [
  ['UNHEALTHY', 'health check'],
  ['CRASH_LOOP', 'crash-looping'],
  ['JOB_BLOCKED', 'herald runs'],
  ['TWIN', 'another elector'],
  ['CLUSTER_REFUSES', 'the cluster refuses'],
] as const;

/** An elector's conditions. Before 0.12 they have no variant, and before 0.7 there is no list. */
export function conditionsOf(status: StatusResponse): readonly Condition[] {
  const { conditions = listFromTexts(status), electorId } = status;
  return conditions.map((each) => ({
    ...each,
    variant: each.variant ?? variantIn(each, electorId),
  }));
}

/** Whether an elector has a problem in this election. No field says so but the problem's text. */
export function isInTrouble({ trouble }: Pick<ElectionStatus, 'trouble'>): boolean {
  return trouble !== '';
}

/** Whether a leader's command has yet to pass its first check. Unlike `awaitsCheck`, it stays true if no check can start. */
export function isStarting(status: Pick<ElectionStatus, 'idleBecause' | 'isStarting'>): boolean {
  return status.isStarting ?? status.idleBecause === releasedTexts.starting;
}

/** @param refusal The whole refusal of etcd's history, or its cause as etcd stores it. */
export function blamesStateFolder(refusal: string, electorId: string): boolean {
  return `${refusal}. `.includes(`${releasedTexts.stateFolder(electorId)}. `);
}

export function isIdTaken(refusal: Pick<RefuseFrame, 'detail' | 'isIdTaken'>): boolean {
  return refusal.isIdTaken ?? refusal.detail.includes(idTakenWording);
}

function variantIn(
  { code, text }: Pick<Condition, 'code' | 'text'>,
  id: string,
): Variant | undefined {
  if (code === 'HISTORY_LOST' && blamesStateFolder(text, id)) return 'state-folder';
  if (code === 'LEADER_IDLE' && text.endsWith(`: ${releasedTexts.starting}`)) return 'starting';
  if (code === 'TWIN' && !text.includes('the id')) return 'same-address';
  return code === 'CRASH_LOOP' && !text.endsWith('of its start)') ? 'paused' : undefined;
}

/** Such an elector does not report how long a condition has lasted, so `forMs` is 0. */
function listFromTexts({ elections, electorId, noLastWillBecause }: StatusResponse): Condition[] {
  const found = new Map<string, Condition>();
  const add = (code: ConditionCode, text = '', election?: ElectionStatus['election']): void => {
    if (text === '') return;
    const { severity } = conditionKinds[code];
    const remedy = remedyOf(conditionKinds[code], {
      variant: variantIn({ code, text }, electorId),
    });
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
    if (checksPortOnly) add('CHECKS_PORT_ONLY', conditionKinds.CHECKS_PORT_ONLY.text, election);
  }
  return [...found.values()];
}
