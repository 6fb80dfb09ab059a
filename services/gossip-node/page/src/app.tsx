/** The page: everything that the node reports, for the chosen election. */
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { formatSpan } from '@herald/core/wording';
import { Conditions } from './conditions.tsx';
import { Elections } from './elections.tsx';
import { outageOf, rolesOf, type Outage } from './electors.ts';
import { followNode, noNews, type News } from './feed.ts';
import { HistoryPanel } from './history-panel.tsx';
import { LabButtons } from './lab-buttons.tsx';
import { Timeline } from './timeline.tsx';
import { TreePanel } from './tree-panel.tsx';
import { useCensus } from './use-census.ts';
import { useNow } from './use-now.ts';

/** The tree of a cluster up to this size shows little, so the history comes first and the tree is drawn smaller. */
const smallClusterMax = 20;

export function App({ token }: { readonly token: string | undefined }): VNode {
  const [news, setNews] = useState<News>(noNews);
  useEffect(() => followNode(setNews), []);
  const [chosen, choose] = useState<string>();
  const { node, elections, electionsAtMs, electors, jobs, members, timeline, lostSinceMs } = news;
  // The page opens on an election in trouble, and then stays with it.
  const opening = useMemo(
    () => elections.find(({ status }) => status !== 'current')?.election,
    [elections.length > 0],
  );
  const election =
    elections.find(({ election }) => election === (chosen ?? opening)) ?? elections[0];
  const query = useCensus(election, members);
  const isLost = lostSinceMs !== undefined;
  // Without a connection it is unknown who leads.
  const outage = isLost || news.isConnecting ? undefined : outageOf(elections, electors, members);
  const roles = useMemo(
    () => rolesOf(election, electors),
    [election?.election, election?.status, election?.leader?.id, electors],
  );
  // After a restart of all members, an election without a leader has no record. Only its electors know of it.
  const name = election?.election ?? electors[0]?.elections[0]?.election;
  const history = name !== undefined && <HistoryPanel election={name} facts={election} />;
  const isSmall = members.filter(({ standing }) => standing !== 'left').length <= smallClusterMax;
  const title = [outage?.headline, node?.cluster, 'Herald'].filter(Boolean).join(' – ');
  useEffect(() => {
    document.title = title;
  }, [title]);
  return (
    <>
      <header>
        <h1>
          Herald <b>{node?.cluster}</b>
        </h1>
        <Connection nodeId={node?.nodeId} lostSinceMs={lostSinceMs} />
      </header>
      {!news.isConnecting && (
        <main class={isLost ? 'old' : ''}>
          {outage !== undefined && <OutageAlert {...outage} />}
          <Elections
            elections={elections}
            jobs={jobs}
            isLost={isLost}
            choose={choose}
            updatedAtMs={electionsAtMs}
            chosen={election?.election}
          />
          <Conditions conditions={news.conditions} causes={outage?.causes ?? []} />
          <div class={isSmall ? 'panels small' : 'panels'}>
            {isSmall && history}
            <TreePanel
              members={members}
              roles={roles}
              query={query}
              facts={election}
              key={election?.election ?? ''}
            />
            {!isSmall && history}
          </div>
          <aside>
            {node?.lab === true && <LabButtons token={token} isLost={isLost} />}
            <Timeline events={timeline} facts={election} />
          </aside>
        </main>
      )}
    </>
  );
}

function OutageAlert({ headline, causes }: Outage): VNode {
  return (
    <section class="outage" role="alert">
      <strong>{headline}</strong>
      {causes.map((cause) => (
        <p key={cause}>{cause}</p>
      ))}
      {causes.length === 0 && (
        <p>No elector has reported a cause. Run herald status to ask all of them.</p>
      )}
    </section>
  );
}

function Connection({
  nodeId,
  lostSinceMs,
}: {
  readonly nodeId: string | undefined;
  readonly lostSinceMs: number | undefined;
}): VNode {
  const nowMs = useNow(1_000);
  if (lostSinceMs !== undefined) {
    const forMs = formatSpan(Math.max(1_000, nowMs - lostSinceMs));
    return (
      <p class="lost" role="alert">
        No connection to {nodeId ?? 'the node'} <span aria-live="off">for {forMs}</span>, so this
        page is out of date
      </p>
    );
  }
  return (
    <p class="muted">{nodeId === undefined ? 'connecting …' : `as ${nodeId} sees it, live`}</p>
  );
}
