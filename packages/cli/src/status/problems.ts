/**
 * Finds the problems of a cluster and their remedies, for `herald status`, `top` and `doctor`. The checks are pure functions
 * of the state that the cluster reported.
 */
import { counted, limits } from '@herald/core';
import { formatSpan } from '@herald/core/wording';
import { ownIdRemedy } from '../own-id.ts';
import { isOverdue } from '../ask/job-result.ts';
import { describeWaits } from '../ask/await-hand-over.ts';
import { adviseOnUnheard } from '../ask/known-elections.ts';
import { unreachableLeaderAdvice } from '../ask/unreachable-leader.ts';
import { listNames } from '../output.ts';
import { expiredCertificates, expiringCertificates } from './certificate-problems.ts';
import type { CandidacyState, ClusterState, ElectionState, ElectorState } from './cluster-state.ts';
import { loopbackLeaders } from './loopback-leaders.ts';
import { otherGroupNotes } from './other-groups.ts';
import type { Problem } from './problem.ts';
import { strangeLeaders } from './strange-leaders.ts';

type ClusterCheck = (state: ClusterState, nowMs: number) => readonly Problem[];

/** The checks, with the most urgent first. */
export const judges = {
  alone,
  leaderless,
  ledTwice,
  strangeLeaders,
  expiredCertificates,
  historyLost,
  tooManyElections,
  overdueJobs,
  ignoredHolds,
  doubles,
  twins,
  sharedAddresses,
  silentElectors,
  troubledServices,
  troubledCommands,
  troubledJobs,
  outsiders,
  troubledEtcd,
  withoutSuccessor,
  unreachableMembers,
  membersBehind,
} satisfies Readonly<Record<string, ClusterCheck>>;

/** @param nowMs The wall clock, for overdue jobs and expired certificates. */
export function problemsOf(state: ClusterState, nowMs = new Date().getTime()): readonly Problem[] {
  return Object.values<ClusterCheck>(judges).flatMap((judge) => judge(state, nowMs));
}

/** Facts that are worth knowing, but are not problems. */
export function notesOf(state: ClusterState, nowMs = new Date().getTime()): readonly string[] {
  return [
    ...otherGroupNotes(state),
    ...narrowingOf(state),
    ...idleLeadersOf(state),
    ...handOversOf(state),
    ...missingWillsOf(state),
    ...loopbackLeaders(state),
    ...laxChecksOf(state),
    ...expiringCertificates(state, nowMs),
  ];
}

function narrowingOf({ elections: [shown], hidden = [] }: ClusterState): readonly string[] {
  if (shown === undefined || hidden.length === 0) return [];
  return [
    `this view is limited to ${shown.election}, and leaves out ${listNames(hidden)}; ` +
      'to see all elections, name none, and unset HERALD_ELECTION',
  ];
}

function idleLeadersOf(state: ClusterState): readonly string[] {
  return standingsIn(state).flatMap(({ election, elector, idleBecause }) =>
    idleBecause === undefined
      ? []
      : `${elector.electorId} leads ${election}, but may do no work: ${idleBecause}; ` +
        `to let a standby lead: herald step-down --election ${election}`,
  );
}

export function handOversOf({ electors }: ClusterState): readonly string[] {
  return electors.flatMap(({ electorId, elections }) =>
    Array.from(
      describeWaits(elections).values(),
      (wait) => `${electorId} is handing over: ${wait}`,
    ),
  );
}

function laxChecksOf(state: ClusterState): readonly string[] {
  const lax = standingsIn(state).filter(({ checksPortOnly }) => checksPortOnly === true);
  if (lax.length === 0) return [];
  return [
    `${idsOf(lax)}: a service that hangs keeps the leadership, since only its port is checked; ` +
      'to check more: --check http://HOST:PORT/PATH',
  ];
}

function missingWillsOf({ electors }: ClusterState): readonly string[] {
  return electors.flatMap(({ electorId, noLastWillBecause }) =>
    noLastWillBecause === undefined
      ? []
      : `${electorId} has no last will (${noLastWillBecause}); if it is killed, a successor has to ` +
        "wait for its lease, and a command of herald run keeps running beside the successor's",
  );
}

interface ElectorCandidacy extends CandidacyState {
  readonly elector: ElectorState;
}

function standingsIn({ electors }: ClusterState, election?: string): readonly ElectorCandidacy[] {
  return electors.flatMap((elector) =>
    elector.elections
      .filter((each) => election === undefined || each.election === election)
      .map((each): ElectorCandidacy => ({ ...each, elector })),
  );
}

function idsOf(standings: readonly ElectorCandidacy[]): string {
  return listNames([...new Set(standings.map(({ elector }) => elector.electorId))]);
}

function alone({ electors, members, toldBy }: ClusterState): readonly Problem[] {
  // An elector that is alone is left out here, because `withoutSuccessor` reports it.
  if (members.total - members.left > 1 || electors.length > 0) return [];
  return [
    {
      problem: `${toldBy ?? 'the member that was asked'} is alone: it knows of no other member`,
      remedy: 'check that its --join names running members, and look for "cannot join" in its log',
    },
  ];
}

function leaderless(state: ClusterState): readonly Problem[] {
  if (state.elections.length === 0) {
    const isSilent = state.electors.length > 0;
    return [
      {
        problem: isSilent
          ? 'no elector answers, so the elections are unknown'
          : 'the cluster has no elector, so nobody can lead',
        remedy: isSilent
          ? 'ask the nodes for the last leader of an election: herald status --election NAME'
          : 'start one beside each replica of your service: herald elector --election NAME=HOST:PORT --join MEMBER',
      },
    ];
  }
  const {
    elections: [named],
    hidden = [],
  } = state;
  if (named !== undefined && state.elections.length === 1 && isUnheardOf(named, state)) {
    return [
      {
        problem: `no member that answered has heard of election ${named.election}`,
        remedy: adviseOnUnheard(hidden),
      },
    ];
  }
  const vacant = state.elections.filter(({ status }) => status !== 'current');
  // An outage of etcd can leave a thousand elections without a leader, so elections with the same problem share one report.
  const alike = new Map<string, { readonly first: ElectionState; readonly names: string[] }>();
  for (const each of vacant) {
    const standings = standingsIn(state, each.election);
    const key = `${describeVacancy(each, '')} ${remedyOfVacancy(each, standings, '')}`;
    const known = alike.get(key);
    if (known === undefined) alike.set(key, { first: each, names: [each.election] });
    else known.names.push(each.election);
  }
  return [...alike.values()].map(({ first, names }) => ({
    problem: describeVacancy(first, listNames(names)),
    remedy: remedyOfVacancy(first, standingsIn(state, first.election)),
  }));
}

/** Members keep the last record of an election after its electors have gone, so they count it in `news`. */
function isUnheardOf(
  { election, isCountLate, news, status }: ElectionState,
  state: ClusterState,
): boolean {
  const hasNoRecord = status === 'unknown' && news === undefined && !isCountLate;
  return hasNoRecord && standingsIn(state, election).length === 0;
}

function describeVacancy(
  { leaderId, status, unknownHolder }: ElectionState,
  elections: string,
): string {
  if (unknownHolder) return `a candidate that no elector vouches for leads ${elections}`;
  if (status !== 'expired') return `nobody leads ${elections}`;
  return `nobody leads ${elections}: the last leader, ${leaderId ?? 'unknown'}, no longer renews its lease`;
}

function remedyOfVacancy(
  { election: name, unknownHolder }: ElectionState,
  standings: readonly ElectorCandidacy[],
  election = name,
): string {
  if (unknownHolder) {
    return 'stop that candidate, or start the electors with --allow-foreign (allowForeign) if it may lead';
  }
  if (standings.length === 0) {
    return `bring back its electors, or start another: herald elector --election ${election}=HOST:PORT --join MEMBER`;
  }
  if (standings.some(({ state }) => state === 'waiting')) {
    return 'wait: a standby takes over when the lease of the last leader ends, usually within 3 s';
  }
  const paused = standings.filter(({ state }) => state === 'paused');
  const [first] = paused;
  if (first !== undefined && paused.length === standings.length) {
    return `let one stand for election again: herald resume ${first.elector.electorId}`;
  }
  const next = standings.some(({ state, trouble }) => trouble !== '' || state === 'refusing')
    ? 'the reasons follow below'
    : 'none reports trouble, so ask again in a few seconds';
  return `none of its electors is on standby (${idsOf(standings)}): ${next}`;
}

function ledTwice(state: ClusterState): readonly Problem[] {
  return state.elections.flatMap(({ election }) => {
    const leading = standingsIn(state, election).filter((each) => each.state === 'leading');
    if (leading.length < 2) return [];
    return {
      problem: `${election} is led by ${idsOf(leading)} at the same time`,
      remedy: 'they use different etcds or prefixes: give all of them the same --etcd and --prefix',
    };
  });
}

function historyLost(state: ClusterState): readonly Problem[] {
  const refusing = standingsIn(state).filter((each) => each.state === 'refusing');
  const [first] = refusing;
  if (first === undefined) return [];
  return [
    {
      // Only the first sentence of the elector's text says what happened. The rest is advice, and
      // is dropped because the problem has its own remedy.
      problem: `${idsOf(refusing)}: ${first.trouble.split('. ', 1).join('')}`,
      remedy:
        'if this is the right etcd and prefix, let all electors continue with it: ' +
        `herald lineage raise --elector ${first.elector.address} --yes; if not, correct --etcd or --prefix`,
    },
  ];
}

function tooManyElections({ overflow }: ClusterState): readonly Problem[] {
  if (overflow === undefined) return [];
  const { count, dropped } = overflow;
  const which = dropped.length === 0 ? 'some of them' : listNames(dropped);
  return [
    {
      problem: `the cluster has ${count} elections, and a member holds ${limits.electionsMax}: callers cannot find the leader of ${which}`,
      remedy:
        'stop the electors of elections that are not needed, or move some to another --cluster',
    },
  ];
}

function ignoredHolds({ elections }: ClusterState): readonly Problem[] {
  return elections.flatMap(({ election, job }) => {
    if (job?.holdIgnoredBy === undefined) return [];
    return {
      problem: `the job of ${election} is held, but ${job.holdIgnoredBy} has an earlier version, which runs the job whenever it leads`,
      remedy: `upgrade it, or keep it from leading: herald pause ${job.holdIgnoredBy}`,
    };
  });
}

function overdueJobs({ elections }: ClusterState, nowMs: number): readonly Problem[] {
  return elections.flatMap(({ election, job }) => {
    if (job === undefined || !isOverdue(job, nowMs)) return [];
    const { nextDueMs: dueMs = nowMs } = job;
    const last = job.runs.at(-1);
    const isRunning = last?.result === 'running';
    return {
      problem: `the job of ${election} was due ${formatSpan(nowMs - dueMs)} ago, and has not begun`,
      remedy: isRunning
        ? `its last run is still in progress, on ${last.electorId}: it takes longer than the interval`
        : 'check the log of its leader, and whether it was started with --schedule',
    };
  });
}

function doubles(state: ClusterState): readonly Problem[] {
  // An elector reports the same conflict in all its elections, so keep only one report.
  const byElector = new Map(troubledBy(state, 'twin').map((each) => [each.elector, each]));
  return [...byElector.values()].map(({ elector, trouble }) => ({
    problem: `${elector.electorId} at ${elector.address}: ${trouble}`,
    remedy: trouble.includes('the id')
      ? ownIdRemedy
      : 'start one of the two with an --advertise of its own (advertise in the library)',
  }));
}

function twins(state: ClusterState): readonly Problem[] {
  // Skip the ids that `doubles` reports. Two electors of the same election detect a shared id
  // themselves within seconds.
  const reported = new Set(troubledBy(state, 'twin').map(({ elector }) => elector.electorId));
  return (state.twins ?? [])
    .filter(({ id }) => !reported.has(id))
    .map(({ addresses, id }) => ({
      problem: `two members have the id ${id}, at ${addresses.join(' and ')}: only one of them is listed`,
      remedy: ownIdRemedy,
    }));
}

function sharedAddresses(state: ClusterState): readonly Problem[] {
  // Skip the addresses that `doubles` reports. Electors detect a shared address themselves within
  // seconds.
  const reported = new Set(troubledBy(state, 'twin').map(({ elector }) => elector.address));
  return state.members.sharedAddresses
    .filter(({ address }) => !reported.has(address))
    .map(({ address, members: ids }) => ({
      problem: `${listNames(ids)} advertise the same address, ${address}: only one of them can be reached there`,
      remedy: 'start each with an --advertise of its own (advertise in the library)',
    }));
}

function silentElectors({ elections, electors, members }: ClusterState): readonly Problem[] {
  const shared = new Set(members.sharedAddresses.map(({ address }) => address));
  return electors.flatMap(({ address, answeredBy, electorId, silence }) => {
    if (silence === undefined || (answeredBy !== undefined && shared.has(address))) return [];
    const orOutside = members.unreachable.includes(electorId)
      ? ''
      : 'from outside its network, check --address-map. Otherwise ';
    const leads = elections.some(
      (each) => each.status === 'current' && each.leaderId === electorId,
    );
    const orReplace = leads ? `. It still leads. If ${unreachableLeaderAdvice}` : '';
    return {
      problem: `${electorId} at ${address} ${silence}`,
      remedy:
        answeredBy === undefined
          ? `${orOutside}check whether it runs, and find the cause: herald doctor --join ${address}${orReplace}`
          : `start ${electorId} with an --advertise at which it can be reached`,
    };
  });
}

/**
 * Electors report their trouble as text, and these phrases tell which kind it is. Any other text
 * counts as trouble with etcd.
 */
const kinds = [
  ['service', 'health check'],
  ['command', 'crash-looping'],
  ['job', 'herald runs'],
  ['twin', 'another elector'],
  ['cluster', 'the cluster refuses'],
] as const;

function kindOf(trouble: string): (typeof kinds)[number][0] | 'etcd' {
  return kinds.find(([, words]) => trouble.includes(words))?.[0] ?? 'etcd';
}

function troubledBy(
  state: ClusterState,
  kind: ReturnType<typeof kindOf>,
): readonly ElectorCandidacy[] {
  return standingsIn(state).filter(
    ({ state: standing, trouble }) =>
      trouble !== '' && standing !== 'refusing' && kindOf(trouble) === kind,
  );
}

function troubledServices(state: ClusterState): readonly Problem[] {
  return troubledBy(state, 'service').map(({ elector, election, trouble }) => ({
    problem: `${elector.electorId} cannot lead ${election}: ${trouble}`,
    remedy:
      'repair the service beside it. The elector is on standby again when the service is healthy',
  }));
}

function troubledCommands(state: ClusterState): readonly Problem[] {
  const remedy = 'find the cause in the log of its command';
  return troubledBy(state, 'command').map(({ elector, election, trouble }) =>
    trouble.endsWith('of its start)')
      ? { problem: `${elector.electorId} stands for ${election}, but ${trouble}`, remedy }
      : {
          problem: `${elector.electorId} cannot lead ${election}: ${trouble}`,
          remedy: `${remedy}. The elector tries again after the pause`,
        },
  );
}

function troubledJobs(state: ClusterState): readonly Problem[] {
  return troubledBy(state, 'job').map(({ elector, election, trouble }) => ({
    problem: `${elector.electorId} runs no job in ${election}: ${trouble}`,
    remedy: `look at the last runs, and forget them if their time is wrong: herald runs ${election}`,
  }));
}

/** Reports a single problem for all the electors that the cluster refuses. */
function outsiders(state: ClusterState): readonly Problem[] {
  const refused = troubledBy(state, 'cluster');
  const [first] = refused;
  if (first === undefined) return [];
  return [
    {
      problem: `${idsOf(refused)}: ${first.trouble}`,
      remedy: 'give it the keys and the name of the cluster that it is to join, or correct --join',
    },
  ];
}

/** An outage of etcd affects all electors in all elections, so it is reported only once. */
function troubledEtcd(state: ClusterState): readonly Problem[] {
  const troubled = troubledBy(state, 'etcd');
  const [first] = troubled;
  if (first === undefined) return [];
  return [
    {
      problem: `${idsOf(troubled)}: ${first.trouble}`,
      remedy: 'check etcd from the machine of an elector: herald doctor --etcd URL',
    },
  ];
}

/**
 * Whether this elector is a standby, or leads and has one. Any other candidate in etcd counts, even
 * one that is not a Herald elector or that this command cannot reach.
 */
function hasSuccessor({ candidates = 0, state }: ElectorCandidacy): boolean {
  return state === 'waiting' || (state === 'leading' && candidates > 1);
}

function withoutSuccessor(state: ClusterState): readonly Problem[] {
  const lonely = state.elections
    .filter(({ status }) => status === 'current')
    .map(({ election }) => election)
    .filter((name) => standingsIn(state, name).every((each) => !hasSuccessor(each)));
  const [first] = lonely;
  if (first === undefined) return [];
  const others = standingsIn(state).filter(
    (each) => each.state !== 'leading' && lonely.includes(each.election),
  );
  const paused = others.find((each) => each.state === 'paused');
  const isMendable =
    others.some(({ trouble }) => trouble !== '') ||
    state.electors.some(({ silence }) => silence !== undefined);
  const remedy =
    paused !== undefined
      ? `end the pause when the work is done: herald resume ${paused.elector.electorId}`
      : isMendable
        ? 'bring back the electors that are in trouble or do not answer'
        : `start another elector beside another replica: herald elector --election ${first}=HOST:PORT`;
  const problem = `nobody would take over from the leader of ${listNames(lonely)}: no elector is on standby`;
  return [{ problem, remedy }];
}

function unreachableMembers({ electors, members }: ClusterState): readonly Problem[] {
  // `silentElectors` already reports the electors that do not answer.
  const silent = electors.filter(({ silence }) => silence !== undefined);
  const reported = new Set(silent.map(({ electorId }) => electorId));
  const gone = members.unreachable.filter((id) => !reported.has(id));
  if (gone.length === 0) return [];
  return [
    {
      problem: `${counted(gone.length, 'member')} cannot be reached: ${listNames(gone)}`,
      remedy:
        'start them again, or repair their network ("herald members" has the addresses). ' +
        'Members that are gone for good are reported for a day, or for the time of "herald status --lost-for"',
    },
  ];
}

function membersBehind({ elections }: ClusterState): readonly Problem[] {
  return elections.flatMap(({ election, isCountLate, news }) => {
    if (news === undefined) {
      if (!isCountLate) return [];
      return {
        problem: `the members that know the newest leader of ${election} could not be counted in time`,
        remedy: `some member is slow to answer. To find it: herald convergence --election ${election}`,
      };
    }
    if (news.informed === news.members) return [];
    const { behind, informed, members, unanswered } = news;
    const reasons = [
      ...(behind.length > 0 ? [`behind: ${listNames(behind)}`] : []),
      ...(unanswered > 0 ? [`${counted(unanswered, 'member')} did not answer`] : []),
    ];
    return {
      problem: `${informed} of ${members} members know the newest leader of ${election}; ${reasons.join('; ')}`,
      remedy: `this usually resolves within seconds. Otherwise find the members that are cut off: herald trace --election ${election}`,
    };
  });
}
