/** The lab's buttons, which break and repair processes. */
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LabAction, LabTarget } from './contract.ts';

const askEveryMs = 1_000;

const labels: Readonly<Record<LabAction, string>> = {
  kill: 'Kill',
  stop: 'Stop',
  continue: 'Continue',
  'cut-off': 'Cut off',
  heal: 'Reconnect',
  'step-down': 'Step down',
  start: 'Start',
};

/**
 * Each button keeps its place and its focus, whatever the state. The repairs have a place of their own, so that
 * pressing a button twice cannot undo its action.
 */
const faults = ['kill', 'stop', 'cut-off', 'step-down'] as const;
const repairs = {
  running: 'start',
  dead: 'start',
  stopped: 'continue',
  'cut-off': 'heal',
} as const;

const wrongToken =
  'This page lacks the token of this lab. Open the address that the lab has printed.';
const noConnection = 'No connection to the lab.';

interface LabButtonsProps {
  readonly token: string | undefined;
  readonly isLost: boolean;
}

export function LabButtons({ token, isLost }: LabButtonsProps): VNode {
  const [targets, setTargets] = useState<readonly LabTarget[]>([]);
  const [trouble, setTrouble] = useState<string>();
  const [message, setMessage] = useState('');
  const pending = useRef(new Set<string>()).current;
  const look = async (): Promise<void> => {
    const answer = await ask<readonly LabTarget[]>(token, 'lab/targets');
    setTrouble(typeof answer === 'string' ? answer : undefined);
    if (typeof answer !== 'string') setTargets(answer);
  };
  useEffect(() => {
    void look();
    const timer = setInterval(() => void look(), askEveryMs);
    return () => clearInterval(timer);
  }, [token]);
  const act = async (action: LabAction, target: string): Promise<void> => {
    const body = JSON.stringify({ action, target });
    if (pending.has(body)) return;
    pending.add(body);
    setMessage(`${labels[action]}: ${target} …`);
    const answer = await ask<{ readonly text: string }>(token, 'lab/actions', body);
    setMessage(typeof answer === 'string' ? `${labels[action]} failed: ${answer}` : answer.text);
    await look();
    pending.delete(body);
  };
  const obstacle = isLost ? noConnection : trouble;
  const waiting = targets.length === 0 ? 'The buttons come when the demonstration has ended.' : '';
  return (
    <section class="lab" aria-label="Break something">
      <h2>Break something</h2>
      <ul>
        {targets.map(({ id, name, state, refusals }) => (
          <li key={id} class={state}>
            <span class="target">{name}</span>
            {refusals['step-down'] === undefined && <span class="leads">leads</span>}
            {state !== 'running' && <span class="state">{state.replace('-', ' ')}</span>}
            <span class="actions">
              {[...faults, repairs[state]].map((action) => {
                const refusal = obstacle ?? refusals[action];
                return (
                  <button
                    aria-disabled={refusal !== undefined}
                    aria-label={`${labels[action]} ${name}`}
                    title={refusal}
                    // A finger or a keyboard shows no title, so pressing the button tells the reason too.
                    onClick={() => (refusal ? setMessage(refusal) : void act(action, id))}
                  >
                    {labels[action]}
                  </button>
                );
              })}
            </span>
          </li>
        ))}
      </ul>
      <p role="status">{obstacle ?? (waiting || message)}</p>
    </section>
  );
}

/** Resolves with the answer, or with a text that says why there is none. */
async function ask<Answer extends object>(
  token: string | undefined,
  path: string,
  body?: string,
): Promise<Answer | string> {
  if (token === undefined) return wrongToken;
  try {
    const response = await fetch(path, {
      headers: { 'x-herald-token': token, ...(body && { 'content-type': 'application/json' }) },
      ...(body && { method: 'POST', body }),
    });
    const answer = (await response.json()) as Answer & { readonly detail?: string };
    if (response.ok) return answer;
    return response.status === 403 && !body ? wrongToken : (answer.detail ?? response.statusText);
  } catch {
    return noConnection;
  }
}
