/** The top of the page: the verdict that the node has found. The page judges nothing itself. */
import type { VNode } from 'preact';
import type { VerdictFacts } from './contract.ts';
import { counted } from './texts.ts';

/** More would push the elections off the screen. */
const unfoldedMax = 6;

export function Verdict({ kind, headline, findings, unchecked }: VerdictFacts): VNode {
  const shown = findings.filter(({ severity }) => severity !== 'info').slice(0, unfoldedMax);
  const folded = findings.slice(shown.length);
  const more = folded.every(({ severity }) => severity === 'info')
    ? counted(folded.length, 'note')
    : `${folded.length} more`;
  return (
    <section class={`verdict ${kind}`} aria-label="Verdict">
      <strong role="status">{headline}</strong>
      <Findings findings={shown} />
      {folded.length > 0 && (
        <details>
          <summary>Show {more}</summary>
          <Findings findings={folded} />
        </details>
      )}
      {kind === 'well' && unchecked !== undefined && <p class="muted">{unchecked}</p>}
    </section>
  );
}

function Findings({ findings }: Pick<VerdictFacts, 'findings'>): VNode {
  return (
    <ul>
      {findings.map(({ remedy, severity, text }) => (
        <li class={severity}>
          {text}
          {remedy !== undefined && <p class="muted">{remedy}</p>}
        </li>
      ))}
    </ul>
  );
}
