/**
 * `herald runs`: the last runs of a job. Any elector of the cluster can say; where none runs, as with `herald once`, etcd
 * itself is asked.
 */
import { createOperator, HeraldClientError } from '@herald/client';
import { parseClusterName, parseElectionName } from '@herald/core';
import type { ElectionName } from '@herald/core';
import { readOrForgetRuns, etcdOptions, etcdProblems } from '@herald/elector/command';
import { exitCodes, httpEndpoint, listOf, onOff, parsedBy, ProcessError } from '@herald/program';
import type { CommandContext } from '@herald/program';
import type { JobInfo } from '@herald/wire';
import { formatSpan, formatTable, formatTime, toLine } from '../output.ts';
import type { Screen } from '../output.ts';
import {
  askCommand,
  connect,
  describeClientError,
  join,
  json,
  openClient,
  security,
  timeout,
} from './asking.ts';
import type { Asking } from './asking.ts';
import { formatResult } from './job-result.ts';
import { standingOf } from './members.ts';

const endpointsMax = 16;

const runsOptions = {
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
    description: `Ask this member of etcd instead of an elector; default: ${etcdOptions.etcd.default[0]}, if no elector answers`,
    group: 'etcd',
  },
  cluster: {
    flag: '--cluster <name>',
    env: 'HERALD_CLUSTER',
    schema: parsedBy(parseClusterName),
    optional: true,
    description: 'Cluster to look for in etcd; default: from the certificate, or else "default"',
    group: 'etcd',
  },
} as const;

type RunsContext = CommandContext<typeof runsOptions>;

export const runsCommand = (asking: Asking) =>
  askCommand({
    name: 'runs',
    description:
      'Shows the last 20 runs of a job: when it was due, where it ran, for how long, and how it ended. --forget needs the ' +
      'certificate of an operator.',
    options: runsOptions,
    operands: '<election>',
    examples: [
      'herald runs nightly --insecure',
      'herald runs nightly --keys keys/operator --forget',
    ],
    check: etcdProblems,
    run: async (context) => {
      const { operands, options, print } = context;
      const [name, ...more] = operands;
      if (name === undefined || more.length > 0) {
        throw new ProcessError(
          'BAD_CONFIGURATION',
          'name one election, as in "herald runs nightly"',
        );
      }
      const election = parseElectionName(name);
      const job = await jobOf(election, asking, context);
      if (options.json) print(toLine({ election, ...job }));
      else if (job.schedule === '') print(`nobody has run a job in ${election} yet\n`);
      else print(formatJob(election, job, asking.screen));
      return job.schedule === '' ? exitCodes.noLeader : exitCodes.ok;
    },
  });

async function jobOf(
  election: ElectionName,
  asking: Asking,
  context: RunsContext,
): Promise<JobInfo> {
  const { etcd } = context.options;
  if (etcd.length > 0) return askEtcd(election, context, etcd);
  try {
    return await askElectors(election, asking, context);
  } catch (error) {
    // One that answered and said no is not asked again by another way.
    const isAway = error instanceof HeraldClientError && !isRefusal(error);
    if (!isAway || context.signal.aborted) throw error;
    return askEtcd(election, context, etcdOptions.etcd.default).catch((cause: unknown) => {
      const message = `${describeClientError(error)}; nor is there an etcd: name it with --etcd`;
      throw new ProcessError('DEPENDENCY_UNAVAILABLE', message, { cause });
    });
  }
}

/** The first one that answers. */
async function askElectors(
  election: ElectionName,
  asking: Asking,
  { options, signal }: RunsContext,
): Promise<JobInfo> {
  const { forget, timeoutMs } = options;
  const connection = connect(asking, options);
  await using client = await openClient(asking, options, connection);
  const { members } = await client.listMembers({ signal, timeoutMs });
  const electors = members.filter(
    (member) => member.contact.role === 'elector' && standingOf(member) === 'live',
  );
  let last = new HeraldClientError('UNREACHABLE', 'the cluster has no elector that could be asked');
  for (const { contact } of electors) {
    // Over the connections of the client, so that it is not disposed of here.
    const operator = createOperator({ elector: contact.address, ...connection });
    const question = { election, signal, timeoutMs };
    try {
      return await (forget ? operator.forgetRuns(question) : operator.job(question));
    } catch (error) {
      last = HeraldClientError.from(error);
      if (isRefusal(last)) throw last;
    }
  }
  throw last;
}

/** An elector of an earlier build knows nothing of jobs, which is no refusal. */
function isRefusal({ code, message }: HeraldClientError): boolean {
  return code === 'REJECTED' && !message.includes('UNIMPLEMENTED');
}

function askEtcd(
  election: ElectionName,
  context: RunsContext,
  etcd: readonly string[],
): Promise<JobInfo> {
  return readOrForgetRuns({ ...context.options, etcd }, election, context.options);
}

function formatJob(
  election: ElectionName,
  { nextDueMs, runs, schedule, timezone }: JobInfo,
  screen: Screen,
): string {
  const next = nextDueMs === undefined ? 'never' : formatTime(nextDueMs);
  const rows = runs.map((run) => [
    `${formatTime(run.dueMs)}${run.attempt > 1 ? `, attempt ${run.attempt}` : ''}`,
    run.electorId,
    formatSpan(Math.max(0, run.begunMs - run.dueMs)),
    run.endedMs === undefined ? '' : formatSpan(Math.max(0, run.endedMs - run.begunMs)),
    formatResult(run, screen),
  ]);
  const table = formatTable(['DUE', 'RAN ON', 'LATE BY', 'TOOK', 'RESULT'], rows, screen);
  return `${runs.length === 0 ? '' : table}${election} is due at ${schedule} ${timezone}, next: ${next}\n`;
}
