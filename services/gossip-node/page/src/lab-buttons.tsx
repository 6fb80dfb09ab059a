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

interface LabButtonsProps {
  readonly token: string | undefined;
  readonly isLost: boolean;
}

export function LabButtons({ token, isLost }: LabButtonsProps): VNode {
  const [targets, setTargets] = useState<readonly LabTarget[]>([]);
  const [message, setMessage] = useState('');
  useEffect(() => {
    if (token === undefined || isLost) return;
    const look = (): void => {
      void ask<readonly LabTarget[]>(token, 'lab/targets').then(setTargets, (error: unknown) =>
        setMessage(String(error)),
      );
    };
    look();
    const timer = setInterval(look, askEveryMs);
    return () => clearInterval(timer);
  }, [token, isLost]);
  const act = (action: LabAction, target: string): void => {
    const body = JSON.stringify({ action, target });
    setMessage(`${labels[action]}: ${target} …`);
    void ask<{ readonly text: string }>(token ?? '', 'lab/actions', body).then(
      ({ text }) => setMessage(text),
      (error: unknown) => setMessage(String(error)),
    );
  };
  const isReady = targets.some(({ actions }) => actions.length > 0);
  return (
    <section class="lab" aria-label="Break something">
      <h2>Break something</h2>
      {token === undefined ? (
        <p class="muted">Open the address that the lab has printed: its token is missing here.</p>
      ) : (
        !isReady && <p class="muted">The buttons come when the demonstration has ended.</p>
      )}
      <ul>
        {targets.map(({ id, name, state, actions }) => (
          <li key={id} class={state}>
            <span class="target">{name}</span>
            {actions.includes('step-down') && <span class="leads">leads</span>}
            {state !== 'running' && <span class="state">{state.replace('-', ' ')}</span>}
            <span class="actions">
              {actions.map((action) => (
                <button
                  key={action}
                  disabled={isLost}
                  aria-label={`${labels[action]} ${name}`}
                  onClick={() => act(action, id)}
                >
                  {labels[action]}
                </button>
              ))}
            </span>
          </li>
        ))}
      </ul>
      <p role="status">{message}</p>
    </section>
  );
}

/** Why the lab refused an action, for people. */
class ActionError extends Error {
  override toString(): string {
    return this.message;
  }
}

async function ask<Answer>(token: string, path: string, body?: string): Promise<Answer> {
  const response = await fetch(path, {
    headers: { 'x-herald-token': token, ...(body && { 'content-type': 'application/json' }) },
    ...(body && { method: 'POST', body }),
  });
  const answer = (await response.json()) as Answer & { readonly detail?: string };
  if (!response.ok) throw new ActionError(answer.detail ?? response.statusText);
  return answer;
}
