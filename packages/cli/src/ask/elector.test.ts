/** The output and exit codes of `herald step-down`, `pause` and `resume`, against a cluster in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseClusterName, parseNodeId } from '@herald/core';
import type { MemberInfo } from '@herald/wire';
import { exitCodes } from '@herald/program';
import {
  cluster,
  election,
  leader,
  never,
  run,
  type Cluster,
} from '../test-support/memory-cluster.ts';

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
    hasStandby: true,
    trial: null,
    cluster: 'memory',
    via: { kind: 'elector', address: 'elector-a:7400' },
  });
});

test('step-down: reports a missing standby, and then changes nothing with --require-standby', async () => {
  const asked: string[] = [];
  const withCandidates = (candidates: number): Cluster => {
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

test('K10: pause fails if the elector still leads afterwards', async () => {
  const c = cluster();
  const status = await c.operator.status(parseAddress('elector-a:7400'), { election }, never);
  const elections = status.elections.map((each) => ({ ...each, state: 'leading' as const }));
  const contact = { nodeId: 'elector-a', role: 'elector', address: 'elector-a:1', generation: 1 };
  const members = [{ contact } as MemberInfo];
  const operator = {
    ...c.operator,
    members: () => Promise.resolve({ cluster: parseClusterName('prod'), members }),
    setPaused: () => Promise.resolve({ ...status, elections }),
  };
  const { code, stdout } = await run({ ...c, operator }, ['pause', 'elector-a']);
  assert.equal(stdout, 'elector-a was resumed before it had handed over, and still leads\n');
  assert.equal(code, exitCodes.failed);
});
