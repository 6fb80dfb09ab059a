/** The conditions that the node knows of. It asks only some electors, so an empty list proves nothing, and is not shown. */
import type { VNode } from 'preact';
import type { ConditionFacts } from './contract.ts';
import { listed } from './texts.ts';

const rankOf = { problem: 0, warning: 1, info: 2 } as const;

interface ConditionsProps {
  readonly conditions: readonly ConditionFacts[];
  /** The lines of the outage above. Their texts are not repeated. */
  readonly causes: readonly string[];
}

export function Conditions({ conditions, causes }: ConditionsProps): VNode | null {
  if (conditions.length === 0) return null;
  const sorted = conditions.toSorted((a, b) => rankOf[a.severity] - rankOf[b.severity]);
  return (
    <ul class="conditions" aria-label="Conditions">
      {sorted.map(({ code, elections, members, otherTexts, remedy, severity, text }) => (
        <li key={`${code} ${severity} ${text}`} class={severity}>
          <b>
            {severity} {code}
          </b>{' '}
          {listed(members)}
          {elections.length > 0 && ` in ${listed(elections)}`}
          {!causes.some((cause) => cause.endsWith(`: ${text}`)) && `: ${text}`}
          {otherTexts > 0 && ` (and ${otherTexts} similar reports)`}
          <p class="muted">{remedy}</p>
        </li>
      ))}
    </ul>
  );
}
