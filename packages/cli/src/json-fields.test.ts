/** `--json` prints the fields that it names, whatever else the answers of members hold. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClientOver } from '@herald/client';
import { parseNodeId } from '@herald/core';
import type { Condition, HandOver, JobInfo, ListedLeadership } from '@herald/wire';
import { jobJson, leaderJson } from './json-fields.ts';
import { toLine } from './output.ts';
import {
  clusterOf,
  election,
  leading,
  never,
  run,
  type Cluster,
} from './test-support/memory-cluster.ts';

/** A copy in which every object has one more field. Metadata is left alone, because its keys are the user's. */
function withExtra<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return value.map(withExtra) as Value;
  const fields = Object.entries(value).map(([name, part]: [string, unknown]) => [
    name,
    name === 'metadata' ? part : withExtra(part),
  ]);
  return { ...Object.fromEntries(fields), unpublished: true } as Value;
}

const electorId = parseNodeId('elector-a');
const order = { by: 'alice', atMs: 1 };
const job: JobInfo = {
  schedule: '0 * * * *',
  timezone: 'UTC',
  nextDueMs: undefined,
  runs: [{ attempt: 1, begunMs: 2, detail: '', dueMs: 1, electorId, result: 'running' }],
  hold: order,
  orderedRun: order,
};
const leadership: ListedLeadership = {
  lineage: 0,
  epoch: 17n,
  leaderId: electorId,
  beganMs: 1,
  end: {
    cause: 'shutdown',
    summary: 'shut down',
    by: undefined,
    detail: '',
    exitCode: undefined,
    earliestMs: 2,
    latestMs: 2,
    gap: { minMs: 0, maxMs: 1 },
    refusedMs: 1,
    cut: 'a guarded call',
  },
};
const handOver: HandOver = { step: 'finishing', waitingFor: 'a run', leftMs: 1 };
const conditions: Condition[] = [
  { code: 'LATER', severity: 'info', elections: [], text: 'text', remedy: 'none', forMs: 1 },
];
const certificates = [{ file: 'etcd-cert', subject: 'CN=a', expiresAtMs: 2 ** 42 }];

type Answers = Readonly<Record<string, (...request: never[]) => Promise<unknown>>>;

/** A cluster whose answers have every nested object, each with one more field. */
function laterCluster(): Cluster {
  const { network, operator } = clusterOf({ 'elector-a': leading });
  const usual = { ...network.transport(), ...operator };
  const status = async () => {
    const answer = await operator.status('elector-a:1' as never, { election }, never);
    const elections = answer.elections.map((each) => ({ ...each, job, handOver }));
    return { ...answer, elections, conditions };
  };
  const answers: Answers = {
    ...operator,
    status,
    setPaused: status,
    members: async (...request: Parameters<typeof usual.members>) => ({
      ...(await usual.members(...request)),
      certificates,
    }),
    convergence: () => {
      const answer = network.at('node-1:1').convergence(election, true);
      return Promise.resolve({ ...answer, behind: answer.entries });
    },
    getJob: () => Promise.resolve(job),
    listJobs: () => Promise.resolve({ jobs: [{ election, job, trouble: '' }] }),
    getHistory: () => Promise.resolve({ leaderships: [leadership] }),
  };
  const later = Object.entries(answers).map(([name, answer]) => [
    name,
    async (...request: never[]) => withExtra(await answer(...request)),
  ]);
  return { network, operator: Object.fromEntries(later) as Cluster['operator'] };
}

/** Each command, with fields which show that it has printed the nested objects. */
const commands = {
  members: ['generation', 'reachability'],
  links: ['generation', 'reachability'],
  'trace payments': ['parent'],
  runs: ['begunMs', 'atMs'],
  'runs payments': ['begunMs', 'atMs'],
  'history payments': ['minMs'],
  'lineage raise --elector elector-a:1': ['raisedTo'],
  'step-down payments --elector elector-a:1 --to elector-b': ['steppedDown'],
  'resume elector-a': ['begunMs', 'leftMs'],
  status: ['begunMs', 'leftMs', 'forMs', 'expiresAtMs'],
};

for (const [command, fields] of Object.entries(commands)) {
  test(`${command} --json: prints no field that a message has gained`, async () => {
    const argv = [...command.split(' '), '--join', 'node-1:1', '--json'];
    const { stderr, stdout } = await run(laterCluster(), argv);
    for (const name of fields)
      assert.ok(stdout.includes(`"${name}":`), `${name} in ${stdout}${stderr}`);
    assert.doesNotMatch(stdout, /unpublished/);
  });
}

test('a leader is printed with its documented fields, and none that the SDK has gained', async () => {
  const { network } = clusterOf({ 'elector-a': leading });
  await using client = createClientOver({
    transport: network.transport(),
    seeds: ['node-1:1'],
    election,
  });
  const result = await client.getLeader();
  assert.equal(
    Object.keys(leaderJson(withExtra(result))).join(' '),
    'status leaderId address electorAddress metadata epoch version ageMs validForMs hops source ' +
      'verified cached attempts redirects retries',
  );
  assert.doesNotMatch(toLine(leaderJson(withExtra(result))), /unpublished/);
});

// Electors and etcd give the fields of a job in different orders, and programs see both.
test('fields keep their order, an undefined field is null, and an absent one stays absent', () => {
  assert.equal(toLine(jobJson(withExtra(job))), toLine(job));
});
