/** Runs command lines against a cluster in memory, and checks their output and exit codes. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { MemoryNetwork, systemClock } from '@herald/client';
import type { OperatorTransport, Transport } from '@herald/client';
import { parseAddress, parseClusterName, parseElectionName, parseNodeId } from '@herald/core';
import type { CensusEntry, LeaderRecord } from '@herald/core';
import type {
  ConvergenceAnswer,
  JobInfo,
  MemberInfo,
  RaiseLineageRequest,
  RaiseLineageResponse,
  StatusResponse,
  StepDownRequest,
} from '@herald/wire';
import { exitCodes, runCommandLine } from '@herald/program';
import { eventually } from '@herald/testbed';
import { formatConvergence, formatTrace } from './ask/convergence.ts';
import { formatMembers } from './ask/members.ts';
import type { Screen } from './output.ts';
import { createProgram } from './program.ts';

const election = parseElectionName('payments');
/** Output as to a pipe, without a width or colours. */
const screen: Screen = { size: undefined, tone: (text) => text };

function leader(epoch: number, validityMs = 60_000): LeaderRecord {
  return {
    kind: 'leader',
    election,
    version: { lineage: 0, epoch: BigInt(epoch), sequence: BigInt(epoch), renewal: 2 },
    issuer: parseNodeId('elector-a'),
    validityMs,
    leader: {
      id: parseNodeId('elector-a'),
      address: '10.0.0.1:9000',
      electorAddress: parseAddress('elector-a:7400'),
      metadata: { zone: 'north' },
    },
  };
}

/** The answer of an elector that refuses etcd. It raises the lineage to one above the highest known. */
function raiseAnswer({ dryRun, knownLineage, atLeast }: RaiseLineageRequest): RaiseLineageResponse {
  return {
    electorId: parseNodeId('elector-a'),
    outcome: dryRun ? 'would-raise' : 'raised',
    trouble: "etcd's history was lost: its marker key is gone, so it was wiped.",
    clusterId: '1234',
    revision: 57n,
    lineageBefore: undefined,
    tierLineage: knownLineage,
    raisedTo: Math.max(atLeast, knownLineage + 1),
    waitMs: 0,
    waitFor: '',
  };
}

interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface Cluster {
  readonly network: MemoryNetwork;
  readonly operator: Omit<OperatorTransport, keyof AsyncDisposable>;
}

function cluster(): Cluster {
  const network = new MemoryNetwork(systemClock);
  const status: StatusResponse = {
    electorId: parseNodeId('elector-a'),
    elections: [
      {
        election,
        state: 'leading',
        epoch: 17n,
        leadingForMs: 2_100,
        best: network.at('elector-a:7400').answer(election, undefined),
        trouble: '',
        ledForMs: 240_000,
        place: 1,
      },
    ],
  };
  const operator = {
    status: () => Promise.resolve(status),
    stepDown: (_elector: unknown, { reason, to }: StepDownRequest) =>
      Promise.resolve({
        steppedDown: reason !== 'refuse',
        epoch: reason === 'refuse' ? 0n : 17n,
        successor: to && parseNodeId('elector-b'),
      }),
    setPaused: () => Promise.resolve(status),
    raiseLineage: (_elector: unknown, request: RaiseLineageRequest) =>
      Promise.resolve(raiseAnswer(request)),
  };
  return { network, operator };
}

async function run(
  { network, operator }: Cluster,
  argv: readonly string[],
  onOutput: (text: string, end: () => void) => void = () => undefined,
  onNote: typeof onOutput = () => undefined,
): Promise<Ran> {
  const ending = new AbortController();
  const printed = { stdout: '', stderr: '' };
  const transport = (): Transport & OperatorTransport => ({ ...network.transport(), ...operator });
  const program = createProgram({ transport, timeOfDay: () => '12:00:00', screen });
  const code = await runCommandLine(program, {
    argv,
    env: { HERALD_INSECURE: 'true' },
    print: (text) => {
      printed.stdout += text;
      onOutput(printed.stdout, () => {
        ending.abort();
      });
    },
    note: (text) => {
      printed.stderr += text;
      onNote(printed.stderr, () => {
        ending.abort();
      });
    },
    signal: ending.signal,
  });
  return { code, ...printed };
}

const ask = ['--join', 'a:1', '--election', 'payments'];
const never = { signal: new AbortController().signal };

test('leader: shows the leader with its address, epoch, age and source', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17), 2_000, 3);
  const { code, stdout, stderr } = await run(c, ['leader', ...ask]);
  assert.equal(code, exitCodes.ok);
  assert.equal(stderr, '');
  assert.match(stdout, /^payments is led by elector-a\n/);
  assert.match(stdout, /^ {2}address {3}10\.0\.0\.1:9000$/m);
  assert.match(stdout, /^ {2}elector {3}elector-a:7400$/m);
  assert.match(stdout, /^ {2}epoch {5}17 \(version 0\.17\.17\.2\)$/m);
  assert.match(stdout, /^ {2}age {7}\S+ s, valid for another \S+ s$/m);
  assert.doesNotMatch(stdout, /verified/);
  assert.match(stdout, /^ {2}told by {3}node-a-1 at a:1, 3 hops from the elector/m);
  assert.match(stdout, /^ {2}metadata {2}zone=north$/m);
});

test('leader: control characters in metadata are escaped, in text and in JSON', async () => {
  const c = cluster();
  const metadata = { note: '\x1b[2J\x9b31mred\npayments is led by somebody-else' };
  const record = leader(17);
  assert.ok(record.kind === 'leader');
  c.network.at('a:1').hold({ ...record, leader: { ...record.leader, metadata } });
  const { stdout } = await run(c, ['leader', ...ask]);
  assert.match(stdout, /note=\\u001b\[2J\\u009b31mred\\npayments is led by somebody-else$/m);
  const json = await run(c, ['leader', ...ask, '--json']);
  for (const text of [stdout, json.stdout]) assert.doesNotMatch(text, /[^\P{Cc}\n]/u);
  assert.deepEqual((JSON.parse(json.stdout) as { metadata: unknown }).metadata, metadata);
});

test('leader --verify --json: prints one line of JSON', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17));
  const elector = c.network.at('elector-a:7400');
  elector.hold(leader(17));
  elector.leadsUntilMs = systemClock.nowMs() + 60_000;
  const { code, stdout } = await run(c, ['leader', ...ask, '--verify', '--json']);
  assert.equal(code, exitCodes.ok);
  assert.equal(stdout.split('\n').length, 2);
  const said = JSON.parse(stdout) as Record<string, unknown>;
  assert.equal(said['election'], 'payments');
  assert.equal(said['leaderId'], 'elector-a');
  assert.equal(said['epoch'], '17');
  assert.equal(said['version'], '0.17.17.2');
  assert.equal(said['verified'], true);
});

test('leader: exits with 4 if nobody leads, and with 3 if no member is reachable', async () => {
  const c = cluster();
  const nobody = await run(c, ['leader', ...ask, '--timeout', '100ms']);
  assert.equal(nobody.code, exitCodes.noLeader);
  assert.match(
    nobody.stderr,
    /^herald leader: NO_LEADER: no node that answered within 100 ms has heard/,
  );
  c.network.at('a:1').behaviour = 'refuses';
  // On a busy machine, the time can be over after one attempt.
  const unreachable = await eventually('a run with several attempts', async () => {
    const ran = await run(c, ['leader', ...ask, '--timeout', '100ms']);
    return !ran.stderr.endsWith('check --join\n') && ran;
  });
  assert.equal(unreachable.code, exitCodes.unavailable);
  assert.match(
    unreachable.stderr,
    /^herald leader: UNREACHABLE: .*check --join \(after \d+ attempts\)\n$/,
  );
});

test('leader --allow-expired shows the last known leader', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17), 120_000);
  const { code, stdout } = await run(c, ['leader', ...ask, '--allow-expired']);
  assert.equal(code, exitCodes.ok);
  assert.match(stdout, /^payments was last led by elector-a\n/);
  assert.match(stdout, /age {7}2 min, expired: nobody has renewed it/);
});

test('watch: prints a line for each change, until the user ends it', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17));
  const { code, stdout } = await run(c, ['watch', ...ask], (text, end) => {
    const lines = text.split('\n').length - 1;
    if (lines === 1) c.network.at('a:1').hold(leader(19));
    if (lines === 2) end();
  });
  assert.equal(code, exitCodes.ok);
  const [first, second] = stdout.split('\n');
  assert.match(first ?? '', /^12:00:00 {2}leader {3}epoch 17 {2}elector-a at 10\.0\.0\.1:9000/);
  assert.match(second ?? '', /^12:00:00 {2}leader {3}epoch 19/);
});

test('watch: an election that nobody knows is reported on standard error', async () => {
  const c = cluster();
  c.network.at('a:1');
  const { code, stderr, stdout } = await run(
    c,
    ['watch', ...ask, '--json'],
    undefined,
    (_, end) => {
      end();
    },
  );
  assert.deepEqual([code, stdout], [exitCodes.ok, '']);
  assert.match(stderr, /^herald watch: NO_LEADER: .* check the name/);
});

test('members: prints a table or JSON', async () => {
  const c = cluster();
  c.network.at('a:1').members = [parseAddress('b:1')];
  const text = await run(c, ['members', '--join', 'a:1']);
  assert.equal(text.code, exitCodes.ok);
  assert.deepEqual(text.stdout.split('\n'), [
    'MEMBER    ADDRESS  ROLE  STATE     LINK',
    'node-a-1  a:1      node  heard of  (this one)',
    'node-b-1  b:1      node  heard of',
    '2 members: 2 heard of in cluster memory',
    '',
  ]);
  const json = JSON.parse((await run(c, ['members', '--join', 'a:1', '--json'])).stdout) as {
    readonly members: readonly { readonly nodeId: string }[];
  };
  assert.deepEqual(
    json.members.map(({ nodeId }) => nodeId),
    ['node-a-1', 'node-b-1'],
  );
});

test('members: shows which members are up, suspected, unreachable or have left', () => {
  const contact = (name: string): MemberInfo['contact'] => ({
    nodeId: parseNodeId(name),
    generation: 1,
    address: parseAddress(`${name}:1`),
    role: 'node',
  });
  const facts: NonNullable<MemberInfo['facts']> = {
    status: 'up',
    reachability: 'reachable',
    suspected: false,
    unreachableForMs: 0,
    zone: 'eu-1',
    build: '1.2.3',
    metadata: {},
  };
  const member = (name: string, changed: Partial<typeof facts>): MemberInfo => ({
    contact: contact(name),
    linked: false,
    self: name === 'a',
    roundTripMs: 0,
    inTree: false,
    facts: { ...facts, ...changed },
  });
  const list = {
    cluster: parseClusterName('prod'),
    members: [
      member('a', {}),
      member('b', { suspected: true }),
      member('c', { reachability: 'unreachable', suspected: true, unreachableForMs: 4_200 }),
      member('d', {
        status: 'left',
        reachability: 'unreachable',
        unreachableForMs: 90_000,
        zone: '',
      }),
      { contact: contact('e'), linked: true, self: false, roundTripMs: 1.5, inTree: true },
    ],
  };
  assert.deepEqual(formatMembers(list, screen).split('\n'), [
    'MEMBER  ADDRESS  ROLE  STATE          FOR         LINK        ZONE  BUILD',
    'a       a:1      node  up                         (this one)  eu-1  1.2.3',
    'b       b:1      node  up, suspected                          eu-1  1.2.3',
    'c       c:1      node  unreachable    4.2 s                   eu-1  1.2.3',
    'd       d:1      node  left           1 min 30 s                    1.2.3',
    'e       e:1      node  heard of                   linked',
    '5 members: 2 live, 1 unreachable, 1 left, 1 heard of in cluster prod',
    '',
  ]);
  const narrow = formatMembers(list, { ...screen, size: { columns: 63, rows: 24 } }).split('\n');
  assert.equal(narrow[0], 'MEMBER  ADDRESS  ROLE  STATE          FOR         LINK');
  assert.equal(narrow[6], '(a wider terminal also shows ZONE, BUILD)');
});

test('convergence: counts informed members, lists those behind, and exits with 4 for an unknown election', async () => {
  const c = cluster();
  const argv = ['convergence', ...ask];
  const unknown = await run(c, argv);
  assert.equal(unknown.code, exitCodes.noLeader);
  assert.equal(unknown.stdout, 'payments: node-a-1 has not heard of it\n');
  c.network.at('a:1').members = [parseAddress('b:1')];
  c.network.at('a:1').hold(leader(17));
  const known = await run(c, argv);
  assert.equal(known.code, exitCodes.ok);
  assert.equal(known.stdout, 'payments: 2 of 2 members hold epoch 17\n');
  assert.deepEqual(JSON.parse((await run(c, [...argv, '--json'])).stdout), {
    election: 'payments',
    newest: '0.17.17.0',
    counted: 2,
    applied: 2,
    live: 2,
    behind: [],
    entries: [],
    nodeId: 'node-a-1',
  });
  const behind = [held('b', undefined), held('c', 9)];
  assert.deepEqual(formatConvergence({ ...counted, applied: 497, behind }, screen).split('\n'), [
    'payments: 497 of 500 members hold epoch 17; 2 are behind, 1 did not answer',
    'BEHIND  HOLDS',
    'b       nothing',
    'c       0.9.9.0',
    '',
  ]);
});

/** One member's answer to a census. */
function held(name: string, epoch?: number, parent?: string, hops = 0): CensusEntry {
  return {
    nodeId: parseNodeId(name),
    hops,
    ageMs: hops * 1.5,
    version: epoch === undefined ? undefined : { ...leader(epoch).version, renewal: 0 },
    parent: parent === undefined ? undefined : parseNodeId(parent),
  };
}

const counted: ConvergenceAnswer = {
  election,
  newest: held('a', 17).version,
  counted: 499,
  applied: 498,
  live: 500,
  behind: [],
  entries: [],
  nodeId: parseNodeId('a'),
};

test('trace: lists each member under the one from which it received the change', async () => {
  const c = cluster();
  c.network.at('a:1').members = [parseAddress('b:1')];
  c.network.at('a:1').hold(leader(17));
  const { code, stdout } = await run(c, ['trace', ...ask]);
  assert.equal(code, exitCodes.ok);
  assert.deepEqual(stdout.split('\n'), [
    'payments: 2 of 2 members hold epoch 17',
    'MEMBER      HOPS  AGE',
    'node-a-1    0     0 ms',
    '  node-b-1  1     1 ms',
    '',
  ]);
  const json = JSON.parse((await run(c, ['trace', ...ask, '--json'])).stdout) as {
    readonly entries: readonly object[];
  };
  assert.deepEqual(json.entries[1], {
    nodeId: 'node-b-1',
    hops: 1,
    ageMs: 1,
    version: '0.17.17.0',
    parent: 'node-a-1',
  });
});

test('trace: members that are behind, or whose parent did not answer, are listed after the tree', () => {
  const entries = [
    held('late', 9),
    held('d', 17, 'c', 2),
    held('lost', 17, 'gone', 2),
    held('b', 17, 'elector', 1),
    held('below', 17, 'lost', 3),
    held('elector', 17),
    held('c', 17, 'elector', 1),
  ];
  const answer = { ...counted, entries, counted: 7, applied: 6, live: 8 };
  assert.deepEqual(formatTrace(answer, screen).split('\n'), [
    'payments: 6 of 8 members hold epoch 17; 1 is behind, 1 did not answer',
    'MEMBER   HOPS  AGE     BROUGHT BY',
    'elector  0     0 ms',
    '  b      1     1.5 ms',
    '  c      1     1.5 ms',
    '    d    2     3 ms',
    'lost     2     3 ms    gone',
    '  below  3     4.5 ms',
    'BEHIND  HOLDS',
    'late    0.9.9.0',
    '',
  ]);
});

test('trace: if the reported parents form a cycle, each answer is shown once', () => {
  const entries = [held('a', 17, 'b', 1), held('b', 17, 'a', 1), held('b', 17, 'b', 1)];
  const lines = formatTrace({ ...counted, entries }, screen).split('\n');
  assert.deepEqual(
    lines.slice(2, -1).map((line) => line.trim().split(' ')[0]),
    ['a', 'b', 'b'],
  );
});

interface Standing {
  readonly state: StatusResponse['elections'][number]['state'];
  readonly place?: number;
  readonly trouble?: string;
  /** The time until its job is next due. */
  readonly jobInMs?: number;
}

/** Due every hour; the last run failed. */
function jobDueIn(ms: number): JobInfo {
  const [nextDueMs, hour] = [Date.now() + ms, 3_600_000];
  const last = { dueMs: nextDueMs - hour, begunMs: nextDueMs - hour, endedMs: nextDueMs };
  const run = { ...last, attempt: 1, electorId: parseNodeId('elector-a') };
  const runs = [{ ...run, result: 'failed', detail: 'exit code 3' } as const];
  return { schedule: '0 * * * *', timezone: 'UTC', nextDueMs, runs };
}

/** A cluster of one node and these electors. An elector whose value is `undefined` does not answer. */
function clusterOf(
  electors: Readonly<Record<string, Standing | undefined>>,
  phi?: number,
): Cluster {
  const c = cluster();
  const node = c.network.at('node-1:1');
  const leads = Object.values(electors).some((standing) => standing?.state === 'leading');
  const record = { ...leader(17), version: { ...leader(17).version, renewal: 0 } };
  if (leads) node.hold(record);
  const names = ['node-1', ...Object.keys(electors)];
  const members = names.map((name): MemberInfo => ({
    contact: {
      nodeId: parseNodeId(name),
      address: parseAddress(`${name}:1`),
      generation: 1,
      role: name in electors ? 'elector' : 'node',
    },
    linked: name === 'elector-a',
    self: name === 'node-1',
    roundTripMs: 1.4,
    phi,
    inTree: true,
    facts: {
      status: 'up',
      reachability: 'reachable',
      suspected: false,
      unreachableForMs: 0,
      zone: '',
      build: '1.2.3',
      metadata: {},
    },
  }));
  const operator = {
    ...c.operator,
    members: () => Promise.resolve({ cluster: parseClusterName('prod'), members }),
    status: (address: string) => {
      const name = address.replace(':1', '');
      const standing = electors[name];
      if (standing === undefined) return Promise.reject(new Error('connection refused'));
      const { jobInMs, place = 0, state, trouble = '' } = standing;
      const job = jobInMs === undefined ? undefined : jobDueIn(jobInMs);
      const own = state === 'leading' ? { leadingForMs: 2_100, ledForMs: 240_000 } : {};
      const said = { leadingForMs: 0, ledForMs: 0, ...own, epoch: BigInt(16 + place), place };
      const best = node.answer(election, undefined);
      const elections = [{ election, state, trouble, best, job, ...said }];
      return Promise.resolve({ electorId: parseNodeId(name), elections });
    },
  };
  return { ...c, operator };
}

const leading = { state: 'leading', place: 1 } as const;
const waiting = { state: 'waiting', place: 2 } as const;

test('watch: names the elections that exist, if it is given an unknown one', async () => {
  const argv = ['watch', '--join', 'node-1:1', '--election', 'paymnets'];
  const { stderr } = await run(
    clusterOf({ 'elector-a': leading }),
    argv,
    undefined,
    (text, end) => {
      if (text.includes('note: ')) end();
    },
  );
  assert.match(stderr, /^note: check the name paymnets\. The known elections are: payments$/m);
});

test('status: shows the whole cluster through one member', async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': waiting });
  const { code, stdout, stderr } = await run(c, ['status', '--join', 'node-1:1']);
  assert.equal(stderr, '');
  assert.deepEqual(stdout.split('\n'), [
    'cluster prod, as node-1 sees it',
    '',
    'ELECTION  LEADER     HAS LED  EPOCH  LEASE LEFT  KNOWN TO  ADDRESS',
    'payments  elector-a  4 min    17     2.1 s       1 of 1    10.0.0.1:9000',
    '',
    'ELECTOR    STATE                  ELECTION  ADDRESS',
    'elector-a  leading                payments  elector-a:1',
    'elector-b  standby, next to lead  payments  elector-b:1',
    '',
    '3 members: 3 live',
    '',
    'All is well.',
    '',
  ]);
  assert.equal(code, exitCodes.ok);
});

test('status: reports each problem with a remedy, and exits with 5', async () => {
  const problemsOf = async (electors: Parameters<typeof clusterOf>[0]): Promise<string> => {
    const { code, stdout } = await run(clusterOf(electors), ['status', '--join', 'node-1:1']);
    assert.equal(code, exitCodes.unwell);
    return stdout.slice(stdout.indexOf('What is wrong:'));
  };
  const silent = await problemsOf({ 'elector-a': leading, 'elector-b': undefined });
  assert.match(
    silent,
    /elector-b at elector-b:1 could not be reached: connection refused\n.*doctor --join elector-b:1/,
  );
  assert.match(silent, /nobody would take over from the leader of payments: .*\n.* bring back/);
  const paused = await problemsOf({ 'elector-a': leading, 'elector-b': { state: 'paused' } });
  assert.match(paused, /nobody would take over.*\n.*herald resume elector-b/);
  const trouble = 'etcd at http://e:1: renewing: connection refused';
  const cutOff = await problemsOf({ 'elector-a': leading, 'elector-b': { ...waiting, trouble } });
  assert.match(cutOff, /elector-b: etcd at .*\n.*herald doctor --etcd/);
  const lost = "etcd's history was lost";
  const refusing = await problemsOf({ 'elector-a': { state: 'refusing', trouble: lost } });
  assert.match(refusing, /nobody leads payments\n/);
  assert.match(refusing, /history was lost\n.*herald lineage raise --elector elector-a:1 --yes/);
  const two = await problemsOf({ 'elector-a': leading, 'elector-b': leading });
  assert.match(two, /payments is led by elector-a, elector-b at the same time\n.*same --etcd/);
  const overdue = { ...leading, jobInMs: -600_000 };
  const stopped = await problemsOf({ 'elector-a': overdue, 'elector-b': waiting });
  assert.match(stopped, /the job of payments was due 10 min ago, and has not begun\n.*--schedule/);
  const none = await problemsOf({});
  assert.match(none, /the cluster has no elector.*\n.*herald elector --election/);
});

test('status: shows a job as reported by the elector that has seen its latest run', async () => {
  const electors = {
    'elector-a': { ...leading, jobInMs: 3_600_000 },
    'elector-b': { ...waiting, jobInMs: -600_000 },
  };
  const { code, stdout } = await run(clusterOf(electors), ['status', '--join', 'node-1:1']);
  const [header, row] = stdout.slice(stdout.indexOf('JOB')).split('\n');
  assert.match(header ?? '', /^JOB +LAST RUN +RESULT +NEXT$/);
  assert.match(row ?? '', /^payments +20\S+Z on elector-a +failed: exit code 3 +20\S+Z$/);
  assert.equal(code, exitCodes.ok);
});

test('status --json: prints the same facts, and never omits a field', async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': undefined });
  const { stdout } = await run(c, ['status', '--join', 'node-1:1', '--json']);
  const said = JSON.parse(stdout) as Record<string, readonly Record<string, unknown>[]>;
  assert.equal(said['isWell'], false);
  assert.deepEqual(said['elections']?.[0], {
    election: 'payments',
    status: 'current',
    leaderId: 'elector-a',
    address: '10.0.0.1:9000',
    epoch: '17',
    ledForMs: 240_000,
    leaseLeftMs: 2_100,
    unknownHolder: false,
    job: null,
    news: { members: 1, informed: 1, behind: [], unanswered: 0 },
    isCountLate: false,
  });
  const [answers, silent] = said['electors'] ?? [];
  assert.equal(answers?.['silence'], null);
  assert.match(String(silent?.['silence']), /connection refused/);
  assert.deepEqual(Object.keys(said['problems']?.[0] ?? {}), ['problem', 'remedy']);
});

test('status: an elector is reported as silent if another one answers at its address', async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': waiting });
  const status: typeof c.operator.status = (_address, request, call) =>
    c.operator.status(parseAddress('elector-a:1'), request, call);
  const misled = { ...c, operator: { ...c.operator, status } };
  const { code, stdout } = await run(misled, ['status', '--join', 'node-1:1']);
  assert.equal(code, exitCodes.unwell);
  assert.match(stdout, /^elector-b +no answer/m);
  assert.match(
    stdout,
    /elector-b at elector-b:1 does not answer; elector-a answers at that address\n.*--advertise/,
  );
});

test('status: with a thousand elections, members are counted only for the four that changed last', async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': waiting });
  const status: typeof c.operator.status = async (...question) => {
    const { elections, electorId } = await c.operator.status(...question);
    const many = Array.from({ length: 1_000 }, (_, index) =>
      elections.map((each) => ({
        ...each,
        election: parseElectionName(`e${index}`),
        epoch: BigInt(index),
      })),
    );
    return { electorId, elections: many.flat() };
  };
  for (const index of [996, 997, 998, 999]) {
    c.network.at('node-1:1').hold({ ...leader(index), election: parseElectionName(`e${index}`) });
  }
  const many = { ...c, operator: { ...c.operator, status } };
  const { code, stdout } = await run(many, ['status', '--join', 'node-1:1']);
  assert.equal(code, exitCodes.ok, stdout.slice(-500));
  assert.match(stdout, /^e999 .* 1 of 1 /m);
  assert.match(stdout, /^e995 .* not counted /m);
  assert.match(stdout, /^elector-b +standby, next to lead +1000 elections +elector-b:1$/m);
  assert.equal(c.network.questions.filter(({ what }) => what === 'convergence').length, 4);
});

test('status: the count is repeated if some members did not answer', async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': waiting });
  let asked = 0;
  const convergence: Transport['convergence'] = async (...question) => {
    const answer = await c.network.transport().convergence(...question);
    return ++asked === 1 ? { ...answer, live: 3 } : answer;
  };
  const operator = { ...c.operator, convergence };
  const { code, stdout } = await run({ ...c, operator }, ['status', '--join', 'node-1:1']);
  assert.equal(code, exitCodes.ok, stdout);
  assert.equal(asked, 2);
});

test('doctor: finds what status finds, and needs no --join for members of this machine', async () => {
  const ask = async (electors: Parameters<typeof clusterOf>[0], ...more: readonly string[]) => {
    const { code, stdout } = await run(clusterOf(electors), ['doctor', '--json', ...more]);
    const { findings } = JSON.parse(stdout) as {
      readonly findings: readonly { check: string; state: string; found: string }[];
    };
    return {
      code,
      findings: findings.filter(({ check }) => ['cluster', 'member'].includes(check)),
    };
  };
  const lost = "etcd's history was lost";
  const ills = [
    [{}, /^node-1 is alone/],
    [{ 'elector-a': { state: 'refusing', trouble: lost } }, /^nobody leads payments/],
    [{ 'elector-a': leading }, /^nobody would take over/],
  ] as const;
  const [well, ...found] = await Promise.all([
    ask({ 'elector-a': leading, 'elector-b': waiting }),
    ...ills.map(([electors]) => ask(electors, '--join', 'node-1:1')),
  ]);
  assert.deepEqual(
    well.findings.map(({ check, state }) => `${check} ${state}`),
    ['member ok', 'member ok', 'cluster ok'],
  );
  for (const [index, { code, findings }] of found.entries()) {
    assert.equal(code, exitCodes.unwell);
    const [first] = findings.filter(({ check }) => check === 'cluster');
    assert.match(first?.found ?? '', ills[index]?.[1] ?? /never/);
  }
  const nobody = cluster();
  for (const address of ['127.0.0.1:7410', '127.0.0.1:7400'])
    nobody.network.at(address).behaviour = 'refuses';
  const { stdout } = await run(nobody, ['doctor']);
  assert.match(stdout, /^WRONG +member 127.0.0.1:7410, 127.0.0.1:7400: no member answers there/m);
});

test('top: prints a line for each change if there is no terminal', async () => {
  const standings: Record<string, Standing | undefined> = {
    'elector-a': leading,
    'elector-b': waiting,
  };
  const c = clusterOf(standings);
  const { code, stdout } = await run(c, ['top', '--join', 'node-1:1'], (text, end) => {
    const lines = text.split('\n').length - 1;
    if (lines === 1) standings['elector-b'] = { state: 'paused' };
    if (lines === 2) end();
  });
  assert.equal(code, exitCodes.ok);
  assert.deepEqual(stdout.split('\n'), [
    '12:00:00  payments: elector-a; all is well',
    '12:00:00  payments: elector-a; nobody would take over from the leader of payments: no elector is on standby',
    '',
  ]);
});

test("links: shows a member's links, their round trips, and which are in the tree", async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': waiting });
  for (const argv of [['links'], ['links', 'node-1']]) {
    const { code, stdout } = await run(c, [...argv, '--join', 'node-1:1']);
    assert.equal(code, exitCodes.ok);
    assert.deepEqual(stdout.split('\n'), [
      'LINKED TO  ADDRESS      ROLE     ROUND TRIP  KIND',
      'elector-a  elector-a:1  elector  1.4 ms      tree',
      'node-1 has 1 link, 1 of them in the tree',
      '',
    ]);
  }
  const unknown = await run(c, ['links', 'node-7', '--join', 'node-1:1']);
  assert.equal(unknown.code, exitCodes.failed);
  assert.match(
    unknown.stderr,
    /no member is called node-7; known are: node-1, elector-a, elector-b/,
  );
});

test('links: shows phi, which is null in JSON if the member is of an older release', async () => {
  const older = clusterOf({ 'elector-a': leading });
  const withPhi = (phi: number): Cluster => clusterOf({ 'elector-a': leading }, phi);
  const argv = ['links', '--join', 'node-1:1'];
  assert.deepEqual((await run(withPhi(8.26), argv)).stdout.split('\n').slice(0, 2), [
    'LINKED TO  ADDRESS      ROLE     ROUND TRIP  KIND  PHI',
    'elector-a  elector-a:1  elector  1.4 ms      tree  8.3',
  ]);
  assert.match((await run(withPhi(0), [...argv, '--json'])).stdout, /"phi":0\}/);
  assert.match((await run(older, [...argv, '--json'])).stdout, /"phi":null\}/);
});

/** A cluster whose elector knows its successor at once. */
function handingOver(): Cluster {
  const c = cluster();
  const next = leader(18);
  assert.ok(next.kind === 'leader');
  const node = c.network.at('elector-a:7400');
  node.hold({ ...next, leader: { ...next.leader, id: parseNodeId('elector-b') } });
  const status: typeof c.operator.status = async (...question) => {
    const { elections, electorId } = await c.operator.status(...question);
    const best = node.answer(election, undefined);
    return { electorId, elections: elections.map((each) => ({ ...each, best })) };
  };
  return { ...c, operator: { ...c.operator, status } };
}

test('step-down: exits with 0 on success, and with 4 if the elector does not lead', async () => {
  const argv = ['step-down', '--elector', 'elector-a:7400', '--election', 'payments'];
  const done = await run(cluster(), [...argv, '--timeout', '100ms']);
  assert.equal(done.code, exitCodes.ok);
  assert.match(done.stdout, /stepped down from payments: epoch 17 ended\. No successor is known/);
  const refused = await run(cluster(), [...argv, '--reason', 'refuse', '--json']);
  assert.equal(refused.code, exitCodes.noLeader);
  assert.deepEqual(JSON.parse(refused.stdout), {
    election: 'payments',
    steppedDown: false,
    epoch: '0',
    successor: null,
    hasStandby: null,
    cluster: 'memory',
    via: { kind: 'elector', address: 'elector-a:7400' },
  });
});

test('step-down: reports a missing standby, and then changes nothing with --require-standby', async () => {
  const asked: string[] = [];
  const withCandidates = (candidates: number | undefined): Cluster => {
    const c = handingOver();
    const status: typeof c.operator.status = async (...question) => {
      const { elections, electorId } = await c.operator.status(...question);
      return { electorId, elections: elections.map((each) => ({ ...each, candidates })) };
    };
    const stepDown: typeof c.operator.stepDown = (elector, request, call) => {
      asked.push(request.reason);
      return c.operator.stepDown(elector, request, call);
    };
    return { ...c, operator: { ...c.operator, status, stepDown } };
  };
  const argv = ['step-down', '--elector', 'elector-a:7400', '--election', 'payments'];
  const alone = await run(withCandidates(1), argv);
  assert.equal(alone.code, exitCodes.ok);
  assert.match(alone.stdout, /Nobody was on standby, so the same one will lead again\n$/);
  assert.match((await run(withCandidates(2), argv)).stdout, /epoch 17 ended, elector-b leads\n$/);
  const json = await run(withCandidates(1), [...argv, '--json']);
  assert.equal((JSON.parse(json.stdout) as { hasStandby: unknown }).hasStandby, false);

  const careful = [...argv, '--require-standby'];
  assert.equal((await run(withCandidates(2), careful)).code, exitCodes.ok);
  assert.equal(asked.splice(0).length, 4);
  const refused = await run(withCandidates(1), careful);
  assert.equal(refused.code, exitCodes.failed);
  assert.match(refused.stderr, /nobody is on standby for payments: nothing was changed/);
  assert.match((await run(withCandidates(undefined), careful)).stderr, /earlier version/);
  assert.deepEqual(asked, []);
});

test('step-down --to: names the successor, and fails if it is not the requested one', async () => {
  const argv = ['step-down', '--elector', 'elector-a:7400', '--election', 'payments', '--to'];
  const done = await run(cluster(), [...argv, 'elector-b']);
  assert.equal(done.code, exitCodes.ok);
  assert.match(done.stdout, /epoch 17 ended, elector-b leads\n$/);
  const other = await run(cluster(), [...argv, 'elector-c']);
  assert.equal(other.code, exitCodes.failed);
  assert.match(other.stdout, /, but elector-c did not take over: elector-b leads\n$/);
});

test('pause and resume: the elector is found by its id among the members', async () => {
  const c = cluster();
  const asked: string[] = [];
  const member = (name: string, role: 'elector' | 'node'): MemberInfo => ({
    contact: {
      nodeId: parseNodeId(name),
      address: parseAddress(`${name}:1`),
      generation: 1,
      role,
    },
    linked: true,
    self: false,
    roundTripMs: 1,
    inTree: true,
  });
  const members = [member('node-1', 'node'), member('elector-a', 'elector')];
  const vacant = c.network.at('elector-a:7400');
  vacant.hold({
    kind: 'vacancy',
    election,
    issuer: parseNodeId('elector-a'),
    version: leader(17).version,
  });
  const [waiting] = (await c.operator.status(vacant.address, { election }, never)).elections;
  assert.ok(waiting !== undefined);
  const operator = {
    ...c.operator,
    members: () => Promise.resolve({ cluster: parseClusterName('prod'), members }),
    setPaused: (elector: string, { paused }: { readonly paused: boolean }) => {
      asked.push(`${elector} ${paused}`);
      const best = vacant.answer(election, undefined);
      const state = paused ? ('paused' as const) : ('joining' as const);
      const elections = [{ ...waiting, best, state }];
      return Promise.resolve({ electorId: parseNodeId('elector-a'), elections });
    },
  };
  const paused = await run({ ...c, operator }, ['pause', 'elector-a']);
  assert.equal(
    paused.stdout,
    'elector-a is paused, until "herald resume elector-a"\n  payments: nobody leads\n',
  );
  const resumed = await run({ ...c, operator }, ['resume', 'elector-a', '--json']);
  assert.match(resumed.stdout, /"state":"joining"/);
  assert.deepEqual(asked, ['elector-a:1 true', 'elector-a:1 false']);

  vacant.hold(leader(19));
  const twin = await run({ ...c, operator }, ['pause', 'elector-a']);
  assert.equal(twin.code, exitCodes.failed);
  assert.match(twin.stdout, /payments: another elector with the id elector-a leads\n.*--id/);
  asked.length = 0;
  const status = async (...question: Parameters<typeof c.operator.status>) => {
    return { ...(await c.operator.status(...question)), electorId: parseNodeId('elector-b') };
  };
  const misled = await run({ ...c, operator: { ...operator, status } }, ['pause', 'elector-a']);
  assert.equal(misled.code, exitCodes.failed);
  assert.match(misled.stderr, /elector-b answers at elector-a:1, .* nothing was changed/);
  assert.deepEqual(asked, [], 'an order for one elector reaches no other');

  const unknown = await run({ ...c, operator }, ['pause', 'node-1']);
  assert.equal(unknown.code, exitCodes.failed);
  assert.match(unknown.stderr, /no elector is called node-1; known are: elector-a\n$/);
  const unnamed = await run({ ...c, operator }, ['pause']);
  assert.equal(unnamed.code, exitCodes.badConfiguration);
  assert.match(unnamed.stderr, /name one elector by its id/);
});

test('lineage raise: explains the problem, and raises the lineage only with --yes', async () => {
  const c = cluster();
  c.network.at('elector-a:7400').members = [parseAddress('b:1')];
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400'];
  const look = await run(c, argv);
  assert.equal(look.code, exitCodes.ok);
  assert.match(look.stdout, /^elector elector-a, etcd cluster 1234 at revision 57$/m);
  assert.match(look.stdout, /^ {2}found {4}etcd's history was lost: its marker key is gone/m);
  assert.match(look.stdout, /^ {2}lineage {2}none in etcd, 0 in the tier$/m);
  assert.match(look.stdout, /nothing was changed. With --yes, lineage 1 is written to this etcd/);

  const alone = await run(c, [...argv, '--yes']);
  assert.equal(alone.code, exitCodes.failed);
  assert.match(alone.stderr, /knows of no other live member.*--join, or give --alone/);
  assert.equal(alone.stdout, '');

  for (const more of [['--alone'], ['--join', 'b:1']]) {
    const done = await run(c, [...argv, '--yes', ...more]);
    assert.equal(done.code, exitCodes.ok);
    assert.match(done.stdout, /raised to lineage 1: all electors continue automatically/);
  }
  const json = await run(c, [...argv, '--json', '--at-least', '7']);
  const said = JSON.parse(json.stdout) as Record<string, unknown>;
  assert.deepEqual(
    [said['outcome'], said['raisedTo'], said['lineageBefore']],
    ['would-raise', 7, null],
  );
});

test("lineage raise: the new lineage is above any that members hold for this elector's elections", async () => {
  const c = cluster();
  const { version } = leader(9);
  c.network.at('b:1').hold({ ...leader(9), version: { ...version, lineage: 5 } });
  const other = parseElectionName('of-others');
  c.network.at('b:1').hold({ ...leader(9), election: other, version: { ...version, lineage: 6 } });
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--join', 'b:1', '--yes'];
  const { code, stdout } = await run(c, argv);
  assert.equal(code, exitCodes.ok);
  assert.match(stdout, /none in etcd, 5 in the tier/);
  assert.match(stdout, /raised to lineage 6/);
});

test('lineage raise waits for the last leader, and gives up on one that is renewed', async () => {
  const c = cluster();
  let asked = 0;
  const until = (count: number): Cluster => ({
    ...c,
    operator: {
      ...c.operator,
      raiseLineage: (_elector, request) => {
        const isOver = ++asked > count;
        const waitFor = isOver ? '' : 'z may lead payments';
        const outcome = isOver ? 'raised' : 'leader-lives';
        return Promise.resolve({
          ...raiseAnswer(request),
          outcome,
          waitMs: isOver ? 0 : 1,
          waitFor,
        });
      },
    },
  });
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--alone', '--yes'];
  const patient = await run(until(2), argv);
  assert.equal(patient.code, exitCodes.ok);
  assert.equal(asked, 3);
  assert.match(patient.stderr, /z may lead payments; waiting for 1 ms/);
  const late = await run(until(Infinity), [...argv, '--timeout', '200ms']);
  assert.equal(late.code, exitCodes.failed);
  assert.match(late.stderr, /after 200 ms z may lead payments: somebody renews that record/);
});

test('bad command lines end with 2, and name what is wrong', async () => {
  const c = cluster();
  for (const [argv, expected] of [
    [['step-down'], /--election: is required/],
    [
      ['step-down', 'orders', ...ask],
      /orders: is not expected here; the election is already given as payments/,
    ],
    [
      ['leader', 'payments', '--verify', 'true'],
      /true: is not expected here; the election is already given as payments/,
    ],
    [['status', '--insecure', 'false'], /false: is not expected here/],
    [['leader', 'two words'], /--election.*must start with a letter or digit/],
    [['help', 'leadr'], /leadr is not a command; did you mean leader\?/],
    [['leader', '--join', 'nonsense', '--election', 'payments'], /--join.*must be host:port/],
    [['leader', ...ask, '--timeout', '5'], /--timeout.*must be a duration such as 500ms/],
    [['leader', ...ask, '--verfy'], /--verfy: is not a known flag; did you mean --verify\?/],
    [['leader', ...ask, '--min-epoch', '-1'], /--min-epoch.*must be a whole number/],
    [['leadr', ...ask], /leadr is not a command; did you mean leader\?/],
    [['lineage', 'rise'], /"lineage rise" is not a command; did you mean lineage raise\?/],
    [['lineage', 'raise', '--elector', 'a:1', '--at-least', '-1'], /--at-least.*whole number/],
    [
      ['leader', '--join', 'a:1', '--election', 'two words'],
      /--election.*must start with a letter or digit/,
    ],
  ] as const) {
    const { code, stderr, stdout } = await run(c, argv);
    assert.equal(code, exitCodes.badConfiguration, argv.join(' '));
    assert.equal(stdout, '');
    assert.match(stderr, expected);
  }
  assert.equal(c.network.questions.length, 0);
});

test('help and version go to standard output and end with 0', async () => {
  const c = cluster();
  const help = await run(c, ['--help']);
  assert.equal(help.code, 0);
  for (const command of [
    'leader',
    'watch',
    'members',
    'convergence',
    'trace',
    'status',
    'top',
    'doctor',
    'links',
    'step-down',
    'pause',
    'resume',
    'elector',
    'node',
  ]) {
    assert.match(help.stdout, new RegExp(`^  ${command} `, 'm'));
    assert.equal((await run(c, [command, '--help'])).code, 0);
  }
  assert.match(help.stdout, /Exit codes:/);
  const version = await run(c, ['--version']);
  assert.match(version.stdout, /^herald \d+\.\d+\.\d+\n$/);
  assert.deepEqual(await run(c, ['version']), version);
  assert.deepEqual(await run(c, ['help']), help);
  for (const words of [['status'], ['keys'], ['keys', 'new']]) {
    assert.deepEqual(await run(c, ['help', ...words]), await run(c, [...words, '--help']));
  }
  assert.match((await run(c, ['help', 'run', '--', 'true'])).stdout, /^Usage: herald run /);
  assert.deepEqual(help.stdout.match(/^[\w ]+:$/gm), [
    'Run:',
    'Look:',
    'Act:',
    'Keys and setup:',
    'Exit codes:',
  ]);
  const bare = await run(c, []);
  assert.equal(bare.code, exitCodes.badConfiguration);
  assert.match(bare.stderr, /Usage: herald/);
});

test('completion: the script for each shell lists the commands and their flags', async () => {
  for (const shell of ['bash', 'zsh', 'fish']) {
    const { code, stdout } = await run(cluster(), ['completion', shell]);
    assert.equal(code, exitCodes.ok);
    assert.match(stdout, /'.*\blinks convergence trace\b.*'/);
    assert.match(stdout, /'trace'.*--election|from trace' -l election/);
  }
});

interface Folder extends Disposable {
  readonly path: (name: string) => string;
}

function folder(): Folder {
  const root = mkdtempSync(join(tmpdir(), 'herald-cli-'));
  return {
    path: (name) => join(root, name),
    [Symbol.dispose]: () => {
      rmSync(root, { recursive: true });
    },
  };
}

test('keys new: writes a pair whose private key only the owner can read, and overwrites nothing', async () => {
  using files = folder();
  const out = files.path('keys');
  const made = await run(cluster(), ['keys', 'new', '--out', out]);
  assert.equal(made.code, exitCodes.ok, made.stderr);
  const [, keyId = ''] = /^key ([0-9a-f]{16})$/m.exec(made.stdout) ?? [];
  assert.match(made.stdout, /signing\.key .*--signing-key$/m);
  assert.equal(statSync(join(out, 'signing.key')).mode & 0o777, 0o600);
  const before = readFileSync(join(out, 'signing.key'), 'utf8');

  const shown = await run(cluster(), [
    'keys',
    'show',
    join(out, 'signing.key'),
    join(out, 'signing.pub'),
  ]);
  assert.equal(
    shown.stdout,
    `${keyId}  private  ${join(out, 'signing.key')}\n${keyId}  public  ${join(out, 'signing.pub')}\n`,
  );
  const json = await run(cluster(), ['keys', 'show', join(out, 'signing.pub'), '--json']);
  assert.deepEqual(JSON.parse(json.stdout), {
    keyId,
    half: 'public',
    file: join(out, 'signing.pub'),
  });

  const again = await run(cluster(), ['keys', 'new', '--out', out]);
  assert.equal(again.code, exitCodes.badConfiguration);
  assert.match(again.stderr, /signing\.key already exists, and keys are never overwritten; choose/);
  assert.equal(readFileSync(join(out, 'signing.key'), 'utf8'), before);
});

test('keys show: reports a file without a key, with its name and a remedy', async () => {
  using files = folder();
  writeFileSync(files.path('text'), 'no key at all');
  const text = await run(cluster(), ['keys', 'show', files.path('text')]);
  assert.equal(text.code, exitCodes.badConfiguration);
  assert.match(
    text.stderr,
    /text holds nothing in PEM; it must hold the public keys .* herald keys new --out DIR/,
  );
  const missing = await run(cluster(), ['keys', 'show', files.path('missing')]);
  assert.equal(missing.code, exitCodes.badConfiguration);
  assert.match(missing.stderr, /missing cannot be read: ENOENT/);
});
