/** The lab's buttons, which break and repair processes. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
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

/** Each button keeps its place and its focus, whatever the state. It shows the action that is possible, or else the first. */
const places = [
  ['kill', 'start'],
  ['stop', 'continue'],
  ['cut-off', 'heal'],
  ['step-down'],
] as const;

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
  const look = (): void => {
    void ask<readonly LabTarget[]>(token, 'lab/targets').then((answer) => {
      setTrouble(typeof answer === 'string' ? answer : undefined);
      if (typeof answer !== 'string') setTargets(answer);
    });
  };
  useEffect(() => {
    look();
    const timer = setInterval(look, askEveryMs);
    return () => clearInterval(timer);
  }, [token]);
  const act = async (action: LabAction, target: string): Promise<void> => {
    setMessage(`${labels[action]}: ${target} …`);
    const body = JSON.stringify({ action, target });
    const answer = await ask<{ readonly text: string }>(token, 'lab/actions', body);
    setMessage(typeof answer === 'string' ? `${labels[action]} failed: ${answer}` : answer.text);
    look();
  };
  const obstacle = isLost ? noConnection : trouble;
  const waiting = targets.length === 0 ? 'The buttons come when the demonstration has ended.' : '';
  return (
    <section class="lab" aria-label="Break something">
      <h2>Break something</h2>
      <ul>
        {targets.map(({ id, name, state, actions }) => (
          <li key={id} class={state}>
            <span class="target">{name}</span>
            {actions.includes('step-down') && <span class="leads">leads</span>}
            {state !== 'running' && <span class="state">{state.replace('-', ' ')}</span>}
            <span class="actions">
              {places.map((place) => {
                const action = place.find((each) => actions.includes(each)) ?? place[0];
                const isPossible = obstacle === undefined && actions.includes(action);
                return (
                  <button
                    aria-disabled={!isPossible}
                    aria-label={`${labels[action]} ${name}`}
                    // The second click of a double click would undo the first.
                    onClick={({ detail }) => isPossible && detail < 2 && void act(action, id)}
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
