/** The page: everything that the node reports, for the chosen election. */
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { formatSpan } from '@herald/core/wording';
import type { ElectionFacts, ElectionReport, Role } from './contract.ts';
import { Elections, rowsOf } from './elections.tsx';
import { followNode, noNews, type News } from './feed.ts';
import { HistoryPanel } from './history-panel.tsx';
import { LabButtons } from './lab-buttons.tsx';
import { Timeline } from './timeline.tsx';
import { TreePanel } from './tree-panel.tsx';
import { useCensus } from './use-census.ts';
import { useNow } from './use-now.ts';
import { Verdict } from './verdict.tsx';

/** The tree of a cluster up to this size shows little, so the history comes first and the tree is drawn smaller. */
const smallClusterMax = 20;

export function App({ token }: { readonly token: string | undefined }): VNode {
  const [news, setNews] = useState<News>(noNews);
  useEffect(() => followNode(setNews), []);
  const [chosen, setChosen] = useState(new URLSearchParams(location.hash.slice(1)).get('election'));
  const choose = (election: string): void => {
    history.replaceState(null, '', `#${new URLSearchParams({ election }).toString()}`);
    setChosen(election);
  };
  const { node, dayOffsetMs, elections, electionsAtMs, members, reports, timeline, lostSinceMs } =
    news;
  const rows = useMemo(() => rowsOf(elections, reports), [elections, reports]);
  // The page opens on an election in trouble, and then stays with it.
  const opening = useMemo(
    () => (rows.find(({ facts }) => facts?.status !== 'current') ?? rows[0])?.election,
    [rows.length > 0],
  );
  const rowOf = (name: unknown) => rows.find(({ election }) => election === name);
  const { election, facts, report } = rowOf(chosen) ?? rowOf(opening) ?? rows[0] ?? {};
  const query = useCensus(facts, members);
  const isLost = lostSinceMs !== undefined;
  const verdict = isLost
    ? { ...noNews.verdict, headline: 'It is unknown whether all is well.' }
    : news.verdict;
  const roles = useMemo(() => rolesOf(facts, report), [facts?.status, facts?.leader?.id, report]);
  const past = election !== undefined && (
    <HistoryPanel election={election} facts={facts} isLost={isLost} />
  );
  const isSmall = members.filter(({ standing }) => standing !== 'left').length <= smallClusterMax;
  const trouble = verdict.kind === 'problem' && verdict.findings[0]?.text;
  const title = [trouble, node?.cluster, 'Herald'].filter(Boolean).join(' – ');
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
          <div class="top">
            <Verdict {...verdict} />
            <Elections
              rows={rows}
              isLost={isLost}
              choose={choose}
              updatedAtMs={electionsAtMs}
              dayOffsetMs={dayOffsetMs}
              chosen={election}
            />
          </div>
          <div class={isSmall ? 'panels small' : 'panels'}>
            {isSmall && past}
            <TreePanel
              members={members}
              roles={roles}
              query={query}
              facts={facts}
              key={election ?? ''}
            />
            {!isSmall && past}
          </div>
          <aside>
            {node?.lab === true && <LabButtons token={token} isLost={isLost} />}
            <Timeline events={timeline} facts={facts} dayMs={performance.now() + dayOffsetMs} />
          </aside>
        </main>
      )}
    </>
  );
}

function rolesOf(facts?: ElectionFacts, report?: ElectionReport): ReadonlyMap<string, Role> {
  const roles = new Map<string, Role>();
  for (const id of report?.standbys ?? []) roles.set(id, 'standby');
  for (const id of report?.paused ?? []) roles.set(id, 'paused');
  if (facts?.status === 'current' && facts.leader) roles.set(facts.leader.id, 'leader');
  return roles;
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
