/** Which members know the newest change, and the path of the news. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { Clock } from './clock.tsx';
import type { ElectionFacts, MemberSummary, Role } from './contract.ts';
import { dotsOf, type Dot } from './dots.ts';
import { changeOf, holds, knowledgeOf, type Knowledge } from './knowledge.ts';
import { MemberTable } from './member-table.tsx';
import { ago, counted, keepUnits, listed, matches } from './texts.ts';
import { TreeCanvas } from './tree-canvas.tsx';
import type { CensusQuery } from './use-census.ts';
import { describeReplay, describeWave, waveOf } from './wave.ts';

/**
 * While a wave is replayed, the page is rendered this many times in all, instead of once for each
 * frame.
 */
const stepsOfWave = 30;

interface TreePanelProps {
  readonly members: readonly MemberSummary[];
  readonly roles: ReadonlyMap<string, Role>;
  readonly query: CensusQuery;
  /** The election whose change is shown. Without one, the panel only shows the members. */
  readonly election: string | undefined;
  readonly facts: ElectionFacts | undefined;
  /** Whether the node's own count, which is newer than the page's, lacks members. */
  readonly isCountOpen: boolean;
}

export function TreePanel(props: TreePanelProps): VNode {
  const { members, roles, query, election, facts, isCountOpen } = props;
  const { census, atMs = 0, earlier, problem = '', ask } = query;
  const [search, setSearch] = useState('');
  const [isTable, setIsTable] = useState(false);
  const [replays, setReplays] = useState(0);
  const [waveMs, setWaveMs] = useState<number>();
  const leaderId = facts?.leader?.id;
  const dots = useMemo(
    () => dotsOf(census, members, leaderId, earlier),
    [census, earlier, members, leaderId],
  );
  const wave = useMemo(
    () => waveOf(census?.entries.filter((entry) => holds(entry, census.newest)) ?? []),
    [census],
  );
  const zones = useMemo(() => [...new Set(members.map(({ zone = '' }) => zone))].sort(), [members]);
  const matching = useMemo(
    () => members.filter(({ id, address }) => matches(search, id, address)),
    [members, search],
  );
  const found = useMemo(
    () => (search === '' ? undefined : new Set(matching.map(({ id }) => id))),
    [matching],
  );
  const change = census && changeOf(census.newest);
  const isOld = facts !== undefined && change !== changeOf(facts.version);
  const hasLeader = facts?.status === 'current';
  const news = `${facts?.status === 'vacant' ? 'the end of ' : ''}epoch ${facts?.version.epoch}`;
  return (
    <section class="tree" aria-label="Who knows">
      <h2>{election === undefined ? 'Members' : `Who knows the leader of ${election}`}</h2>
      <div class="summary">
        {facts !== undefined &&
          (census === undefined || isOld ? (
            <p class="muted">{problem || `Asking all members whether they know ${news} …`}</p>
          ) : (
            <KnowledgeSummary
              news={news}
              hasLeader={hasLeader}
              isCountOpen={isCountOpen}
              {...knowledgeOf(census, members)}
            />
          ))}
        {census !== undefined && !isOld && (
          <p class="muted">
            Asked <Clock everyMs={1_000}>{(nowMs) => ago(nowMs - atMs)}</Clock>
            {problem !== '' && `. Could not ask again: ${problem}`}
          </p>
        )}
        {census !== undefined && !isOld && (
          <p class="wave">
            {waveMs === undefined ? (
              keepUnits(`The update reached ${describeWave(wave)}`)
            ) : (
              <span aria-hidden="true">{describeReplay(wave, waveMs)}</span>
            )}
            <span class="muted">Upper bounds: each hop counts as a whole round trip.</span>
          </p>
        )}
      </div>
      <div class="tools">
        <input
          type="search"
          placeholder="Find a member"
          aria-label="Find a member"
          value={search}
          onInput={({ currentTarget }) => setSearch(currentTarget.value.trim())}
        />
        <button onClick={() => setReplays(replays + 1)} disabled={census === undefined || isTable}>
          Replay
        </button>
        <button onClick={ask} disabled={facts === undefined}>
          Ask again
        </button>
        <button aria-pressed={isTable} onClick={() => setIsTable(!isTable)}>
          Table
        </button>
      </div>
      {search !== '' && (
        <p class="matches" role="status">
          {matching.length === 0
            ? `No member matches “${search}”.`
            : `Found: ${listed(matching.map(({ id }) => id))}`}
        </p>
      )}
      {isTable ? (
        <MemberTable members={matching} roles={roles} census={census} />
      ) : (
        <TreeCanvas
          dots={dots}
          roles={roles}
          zones={zones}
          found={found}
          wave={wave}
          playKey={change && `${change} ${replays}`}
          onTime={(ms) => setWaveMs(ms && inSteps(ms, wave.allMs / stepsOfWave))}
        />
      )}
      {!isTable && <Legend dots={dots} zones={zones} hasLeader={hasLeader} />}
    </section>
  );
}

function inSteps(value: number, step: number): number {
  return Math.round(value / step) * step;
}

interface LegendProps {
  readonly dots: readonly Dot[];
  readonly zones: readonly string[];
  readonly hasLeader: boolean;
}

/**
 * The legend lists only the marks that appear in the picture. It is hidden if the leader's mark is
 * the only one.
 */
function Legend({ dots, zones, hasLeader }: LegendProps): VNode | null {
  const marks = [
    {
      mark: 'leader',
      text: 'the leader',
      isShown: hasLeader && dots.some(({ ring }) => ring === 0),
    },
    {
      mark: 'elector',
      text: 'elector (can lead)',
      isShown: dots.some(({ role, ring }) => role === 'elector' && (ring > 0 || !hasLeader)),
    },
    {
      mark: 'node',
      text: 'node (relays updates)',
      isShown: dots.some(({ role }) => role === 'node'),
    },
    {
      mark: 'ring',
      text: 'one ring for each hop',
      // Groups of a large cluster share one ring, whatever their hops.
      isShown: dots.some(({ isAware, ring, role }) => isAware && ring > 0 && role !== 'group'),
    },
    ...zones.map((zone, index) => ({
      mark: `zone-${Math.min(index, 7) + 1}`,
      text: zone === '' ? 'no zone' : `zone ${zone}`,
      isShown: zones.length > 1,
    })),
    {
      mark: 'unaware',
      text: 'does not know, or does not answer',
      isShown: dots.some(({ isAware, standing }) => !isAware && standing === 'up'),
    },
    ...(['suspected', 'unreachable'] as const).map((mark) => {
      return { mark, text: mark, isShown: dots.some(({ standing }) => standing === mark) };
    }),
  ].filter(({ isShown }) => isShown);
  if (marks.every(({ mark }) => mark === 'leader')) return null;
  return (
    <ul class="legend" aria-label="Colours and marks">
      {marks.map(({ mark, text }) => (
        <li key={text} class={mark}>
          {text}
        </li>
      ))}
    </ul>
  );
}

function KnowledgeSummary({
  news,
  hasLeader,
  isCountOpen,
  knowing,
  all,
  missing,
}: Knowledge & { news: string; hasLeader: boolean; isCountOpen: boolean }): VNode {
  const isAll = missing.length === 0;
  const reasons = [...new Set(missing.map(({ why }) => why))];
  // A frozen member hides the answers of all that are behind it in the tree, although they may know.
  const count =
    reasons.includes('no answer') || (isAll && isCountOpen)
      ? `Not all members have answered whether they know ${news}`
      : `${isAll ? '✓ ' : ''}${knowing.toLocaleString('en')} of ${counted(all, 'member')} know ${news}`;
  return (
    <div role="status" class={hasLeader ? '' : 'muted'}>
      {hasLeader ? <strong>{count}</strong> : <p>The last update was {news}.</p>}
      {reasons.map((reason) => {
        const names = missing.filter(({ why }) => why === reason).map(({ id }) => id);
        return (
          <p key={reason}>
            {reason}: {listed(names)}
          </p>
        );
      })}
    </div>
  );
}
