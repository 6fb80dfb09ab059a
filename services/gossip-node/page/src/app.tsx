/** The page: everything that the node reports, for the chosen election. */
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Elections } from './elections.tsx';
import { followNode, noNews } from './feed.ts';
import type { News } from './feed.ts';
import { LabButtons } from './lab-buttons.tsx';
import { formatSpan } from './texts.ts';
import { Timeline } from './timeline.tsx';
import { TreePanel } from './tree-panel.tsx';
import { useCensus } from './use-census.ts';
import { useNow } from './use-now.ts';

export function App({ token }: { readonly token: string | undefined }): VNode {
  const [news, setNews] = useState<News>(noNews);
  useEffect(() => followNode(setNews), []);
  const [chosen, choose] = useState<string>();
  const { node, elections, electionsAtMs, jobs, members, timeline, lostSinceMs } = news;
  const election = elections.find(({ election }) => election === chosen) ?? elections[0];
  const query = useCensus(election, members);
  const isLost = lostSinceMs !== undefined;
  useEffect(() => {
    document.title = node === undefined ? 'Herald' : `${node.cluster} – Herald`;
  }, [node]);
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
          <Elections
            elections={elections}
            jobs={jobs}
            isLost={isLost}
            choose={choose}
            updatedAtMs={electionsAtMs}
            chosen={election?.election}
          />
          <TreePanel
            members={members}
            query={query}
            facts={election}
            key={election?.election ?? ''}
          />
          <aside>
            {node?.lab === true && <LabButtons token={token} isLost={isLost} />}
            <Timeline events={timeline} election={election?.election} />
          </aside>
        </main>
      )}
    </>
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
        No connection to {nodeId ?? 'the node'} <span aria-live="off">for {forMs}</span>: what you
        see is old
      </p>
    );
  }
  return (
    <p class="muted">{nodeId === undefined ? 'connecting …' : `as ${nodeId} sees it, live`}</p>
  );
}
