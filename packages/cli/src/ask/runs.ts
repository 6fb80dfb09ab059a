/**
 * `herald runs` lists jobs, shows the last runs of a job, and sends an operator's requests about a
 * job. Any elector of the cluster can answer. If no elector runs, as with `herald once`, the
 * command asks etcd directly.
 */
import { HeraldClientError } from '@herald/client';
import { messageOf, parseClusterName, parseElectionName } from '@herald/core';
import type { ElectionName } from '@herald/core';
import { askEtcdAboutJobs, etcdOptions, etcdProblems } from '@herald/elector/command';
import type { JobsInEtcd } from '@herald/elector/command';
import { exitCodes, httpEndpoint, listOf, onOff, parsedBy, ProcessError } from '@herald/program';
import type { CommandContext } from '@herald/program';
import type { JobInfo, ListedJob } from '@herald/wire';
import { toLine } from '../output.ts';
import {
  askCommand,
  connect,
  describeClientError,
  join,
  joinOverrides,
  json,
  openClient,
  security,
  timeout,
} from './asking.ts';
import type { Asking } from './asking.ts';
import { isOverdue } from './job-result.ts';
import { formatJob, formatJobList } from './job-tables.ts';
import { standingOf } from './members.ts';
import { reachElector, seedsOf } from './reach.ts';
import { formatRoute, routeTo } from './route.ts';
import type { Route } from './route.ts';

const endpointsMax = 16;

const runsOptions = {
  now: {
    flag: '--now',
    schema: onOff(),
    description:
      'Run the job once, after a run that is in progress. For a job in a crontab, use "herald once --now"',
  },
  hold: {
    flag: '--hold',
    schema: onOff(),
    description: 'Begin no more runs of the job. A run in progress goes on',
  },
  release: {
    flag: '--release',
    schema: onOff(),
    description: 'End a hold. Due times that have passed are not made up for',
  },
  forget: {
    flag: '--forget',
    schema: onOff(),
    description:
      'Forget all runs, for example one that a wrong clock has dated in the future, and count due times from now on',
  },
  join,
  timeoutMs: timeout('5s'),
  json,
  ...security,
  ...etcdOptions,
  etcd: {
    ...etcdOptions.etcd,
    schema: listOf(httpEndpoint(), { max: endpointsMax }),
    default: [],
    description: `Ask this member of etcd instead of an elector; default: ${etcdOptions.etcd.default[0]}, if no member is named and no elector answers`,
    group: 'etcd',
  },
  cluster: {
    flag: '--cluster <name>',
    env: 'HERALD_CLUSTER',
    schema: parsedBy(parseClusterName),
    optional: true,
    description: 'Cluster to ask; default in etcd: from the certificate, or else "default"',
    group: 'etcd',
  },
} as const;

type RunsContext = CommandContext<typeof runsOptions>;

/** The flags that change something. */
const changes = ['now', 'hold', 'release', 'forget'] as const;
type Change = (typeof changes)[number];

export const runsCommand = (asking: Asking) =>
  askCommand({
    name: 'runs',
    description:
      'Shows the last 20 runs of a job: when it was due, where it ran, for how long, and how it ended. Without a name it ' +
      'lists all jobs, and ends with 5 if one is overdue or has failed. Changes need the certificate of an operator.',
    options: runsOptions,
    variables: joinOverrides('--etcd', runsOptions.etcd.env, runsOptions.cluster.env),
    operands: '[election]',
    examples: [
      'herald runs --insecure',
      'herald runs nightly --insecure',
      'herald runs nightly --keys keys/operator --now',
    ],
    check: etcdProblems,
    run: async (context) => {
      const { note, operands, options, print } = context;
      const [name, ...more] = operands;
      const [change, other] = changes.filter((each) => options[each]);
      if (change !== undefined && other !== undefined) {
        throw new ProcessError(
          'BAD_CONFIGURATION',
          `--${change}: cannot be combined with --${other}`,
        );
      }
      if (more.length > 0 || (name === undefined && change !== undefined)) {
        const sample = `herald runs nightly${change === undefined ? '' : ` --${change}`}`;
        throw new ProcessError('BAD_CONFIGURATION', `name one election, as in "${sample}"`);
      }
      if (name === undefined) return list(asking, context);
      const election = parseElectionName(name);
      const { answer: job, route } = await ask(asking, context, (jobs) =>
        act(jobs, election, change),
      );
      const nowMs = new Date().getTime();
      if (change !== undefined && !options.json) note(formatRoute(route));
      if (options.json)
        print(toLine({ election, ...job, overdue: isOverdue(job, nowMs), ...route }));
      else if (job.schedule === '') print(`nobody has run a job in ${election} yet\n`);
      else print(formatJob(election, job, nowMs, asking.screen));
      if (job.schedule === '') return exitCodes.noLeader;
      if (change === 'hold') note('note: "herald once" of version 0.2 or earlier ignores a hold\n');
      return exitCodes.ok;
    },
  });

async function list(asking: Asking, context: RunsContext): Promise<number> {
  const { options, print } = context;
  const { answer: listed, route } = await ask(asking, context, (jobs) => jobs.jobs());
  const nowMs = new Date().getTime();
  const isWell = !listed.some((each) => isUnwell(each, nowMs));
  const jobs = listed.map(({ election, job, trouble }) => ({
    election,
    ...job,
    overdue: isOverdue(job, nowMs),
    trouble,
  }));
  print(
    options.json ? toLine({ isWell, jobs, ...route }) : formatJobList(listed, nowMs, asking.screen),
  );
  return isWell ? exitCodes.ok : exitCodes.unwell;
}

/**
 * Whether a job needs attention. The last result of a job on hold does not count, because the job
 * may be retired.
 */
function isUnwell({ job, trouble }: ListedJob, nowMs: number): boolean {
  const { result } = job.runs.at(-1) ?? {};
  const hasFailed = job.hold === undefined && (result === 'failed' || result === 'cut-off');
  return trouble !== '' || hasFailed || job.holdIgnoredBy !== undefined || isOverdue(job, nowMs);
}

async function act(jobs: JobsInEtcd, election: ElectionName, change?: Change): Promise<JobInfo> {
  if (change === undefined) return jobs.job(election);
  if (change === 'forget') return jobs.forgetRuns(election);
  if (change !== 'now') return jobs.orderJob({ election, order: change });
  // This read makes sure that the elector reaches etcd. If the read fails, the command can still
  // try another elector. That is no longer safe once the run has been requested.
  await jobs.job(election);
  return jobs.orderJob({ election, order: 'run' }).catch((error: unknown) => {
    if (!(error instanceof HeraldClientError) || error.code === 'REJECTED') throw error;
    const message = `${describeClientError(error)}; the run may have been ordered, so check "herald runs ${election}" first`;
    throw new ProcessError('DEPENDENCY_UNAVAILABLE', message, { cause: error });
  });
}

type Question<Answer> = (jobs: JobsInEtcd) => Promise<Answer>;

interface Answered<Answer> {
  readonly answer: Answer;
  readonly route: Route;
}

/**
 * Asks the etcd or the members that the user named. If the user named neither, asks the electors on
 * this machine, and if none answers, the etcd on this machine.
 */
async function ask<Answer>(
  asking: Asking,
  context: RunsContext,
  question: Question<Answer>,
): Promise<Answered<Answer>> {
  const { options } = context;
  if (options.etcd.length > 0) return askEtcd(options, question);
  if (options.join.length > 0) return askElectors(asking, context, question);
  try {
    return await askElectors(asking, context, question);
  } catch (error) {
    // If an elector has refused the request, do not bypass it through etcd.
    const isAway = error instanceof HeraldClientError && !isRefusal(error);
    if (!isAway || context.signal.aborted) throw error;
    const etcd = etcdOptions.etcd.default;
    return askEtcd({ ...options, etcd }, question).catch((cause: unknown) => {
      if (cause instanceof ProcessError && cause.code === 'FAILED') throw cause;
      const message = `${describeClientError(error)}; nor is there an etcd: name it with --etcd`;
      throw new ProcessError('DEPENDENCY_UNAVAILABLE', message, { cause });
    });
  }
}

function askEtcd<Answer>(
  options: RunsContext['options'],
  question: Question<Answer>,
): Promise<Answered<Answer>> {
  return askEtcdAboutJobs(options, async (jobs, cluster) => ({
    answer: await question(jobs),
    route: { cluster, via: { kind: 'etcd', address: options.etcd.join(',') } },
  }));
}

/** Tries the live electors in turn, and returns the first answer. */
async function askElectors<Answer>(
  asking: Asking,
  { options, signal }: RunsContext,
  question: Question<Answer>,
): Promise<Answered<Answer>> {
  const call = { signal, timeoutMs: options.timeoutMs };
  const connection = connect(asking, options);
  await using client = await openClient(asking, options, connection);
  const { cluster, members } = await client.listMembers(call);
  if (options.cluster !== undefined && options.cluster !== cluster) {
    const message = `the member that answered is of cluster ${cluster}, and --cluster names ${options.cluster}`;
    throw new HeraldClientError('UNREACHABLE', message);
  }
  const electors = members
    .filter((member) => member.contact.role === 'elector' && standingOf(member) === 'live')
    // Try the newest build first, because an earlier build reports neither holds nor manual runs.
    // Within a build, the member that has just answered comes first, because it can be reached.
    .sort(
      (a, b) =>
        (b.facts?.build ?? '').localeCompare(a.facts?.build ?? '', 'en', { numeric: true }) ||
        Number(b.self) - Number(a.self),
    );
  let last = new HeraldClientError('UNREACHABLE', 'the cluster has no elector that could be asked');
  for (const { contact } of electors) {
    const { address, nodeId: id } = contact;
    const addressee = { address, cluster, id, seeds: seedsOf(client) };
    try {
      await using reached = await reachElector(addressee, connection, call);
      const { operator } = reached;
      const route = await routeTo(addressee, reached, connection, call).catch((error: unknown) => {
        // Another process answered at this address. Nothing has been requested of it yet, so it
        // is safe to try the next elector.
        throw new HeraldClientError('UNREACHABLE', messageOf(error), { cause: error });
      });
      const answer = await question({
        jobs: async () => (await operator.jobs(call)).jobs,
        job: (election) => operator.job({ election, ...call }),
        forgetRuns: (election) => operator.forgetRuns({ election, ...call }),
        orderJob: (request) => operator.orderJob({ ...request, ...call }),
      });
      return { answer, route };
    } catch (error) {
      if (error instanceof ProcessError) throw error;
      last = HeraldClientError.from(error);
      if (isRefusal(last)) throw last;
    }
  }
  throw last;
}

/** UNIMPLEMENTED does not count as a refusal, because it only means that the elector is of an earlier build. */
function isRefusal({ code, message }: HeraldClientError): boolean {
  return code === 'REJECTED' && !message.includes('UNIMPLEMENTED');
}
