/** A lab with its page: what it shows of the cluster, what its buttons do, and that nothing is left of it. */
import assert from 'node:assert/strict';
import { access } from 'node:fs/promises';
import { after, before, it } from 'node:test';
import { createLogger } from '@herald/program/log';
import { eventually, patienceMs, processRuns } from '@herald/testbed';
import type { LabTarget as Target } from '@herald/gossip-node';
import { Controls, type ActionName } from './dev/controls.ts';
import { LabPage } from './dev/page.ts';
import { startLab, type Lab } from './lab.ts';

const limits = { timeoutMs: patienceMs };
const [nodes, electors] = [4, 3];
/** The page is a member, too. */
const members = nodes + electors + 1;

const page = new LabPage();
let lab: Lab;
before(async () => {
  lab = await startLab({
    nodes,
    nodesPerProcess: 2,
    electors,
    ttlSeconds: 2,
    startGuest: (place) => page.start(place, createLogger({ name: 'test', level: 'fatal' })),
  });
});
after(() => lab.close());

const leadership = () => {
  const current = lab.electors.leaderships.current();
  assert.ok(current, 'somebody leads');
  return current;
};

async function ask(path: string, body?: object): Promise<unknown> {
  const { origin, hash } = new URL(page.url);
  const response = await fetch(`${origin}${path}`, {
    headers: {
      'x-herald-token': hash.slice('#token='.length),
      ...(body && { 'content-type': 'application/json' }),
    },
    ...(body && { method: 'POST', body: JSON.stringify(body) }),
  });
  const answer: unknown = await response.json();
  assert.equal(response.status, 200, JSON.stringify(answer));
  return answer;
}

const press = (action: ActionName, target?: string) => ask('/lab/actions', { action, target });
const targetOf = async (id: string) =>
  ((await ask('/lab/targets')) as readonly Target[]).find((each) => each.id === id);

/** Waits until the page's own member sees this member as healthy or not. */
function untilStands(id: string, isWell: boolean): Promise<unknown> {
  return eventually(`${id} to be ${isWell ? 'there' : 'gone'}`, async () => {
    const { members } = (await ask('/v1/members')) as {
      readonly members: readonly {
        readonly nodeId: string;
        readonly facts: { readonly reachability: string };
      }[];
    };
    const member = members.find(({ nodeId }) => nodeId === id);
    return (member?.facts.reachability === 'reachable') === isWell;
  });
}

it('has a leader that all nodes, etcd and clients agree on', async () => {
  assert.equal(lab.elected.reached, nodes);
  const { electorId, epoch } = leadership();
  assert.equal((await lab.candidates())[0]?.createRevision, epoch);
  await using client = lab.createClient();
  const found = await client.getLeader({ verify: true, timeoutMs: patienceMs });
  assert.deepEqual([found.leaderId, found.epoch], [electorId, epoch]);
});

it('counts every member as a holder of the change, its page included', async () => {
  assert.equal(lab.liveMembers, members);
  await lab.untilMembersAgree(0, limits);
  await lab.untilConverged(limits);
  await using client = lab.createClient();
  const { applied, behind, counted, entries } = await client.convergence({ details: true });
  assert.deepEqual([counted, applied, behind.length], [members, members, 0]);
  assert.equal(new Set(entries.map(({ nodeId }) => nodeId)).size, members);
});

it('measures its idle usage', async () => {
  const connections = await lab.etcd.countConnections();
  const idle = await lab.measureIdle(1);
  assert.ok(idle.framesPerNodePerSecond > 0);
  if (process.platform !== 'linux') return;
  assert.ok(connections !== undefined);
  assert.ok(connections > 0 && connections <= 2 * electors, `${connections} connections`);
  assert.ok(idle.cpuCores !== undefined && idle.cpuCores > 0);
  assert.ok(idle.rssMiB !== undefined && idle.rssMiB > 100);
});

it('shares its etcd with another lab, and is unharmed when that one ends', async () => {
  const { etcd } = lab;
  const other = await startLab({ etcd, nodes: 1, electors: 1, insecure: true });
  assert.equal((await other.candidates())[0]?.createRevision, other.elected.epoch);
  assert.notEqual(other.elected.epoch, leadership().epoch);
  await other.close();
  assert.equal((await lab.candidates()).length, electors);
});

it('has no buttons before they are enabled', async () => {
  assert.deepEqual(await ask('/lab/targets'), []);
  page.enable(new Controls(lab));
  const states = (await ask('/lab/targets')) as readonly Target[];
  assert.deepEqual(
    states.map(({ id, state }) => `${id} ${state}`),
    ['elector-1', 'elector-2', 'elector-3', 'worker-1', 'worker-2'].map((id) => `${id} running`),
  );
  assert.deepEqual(states.at(-1)?.members, ['node-3', 'node-4']);
});

it('has a button that kills the leader, which is replaced, and one that restarts it at its address', async () => {
  const { electorId, epoch } = leadership();
  await press('kill', electorId);
  const change = await lab.awaitChange(epoch, limits);
  assert.equal(change.reached, nodes);
  assert.notEqual(change.leaderId, electorId);
  const { kill, start } = (await targetOf(electorId))?.refusals ?? {};
  assert.deepEqual([kill, start], [`${electorId} is dead`, undefined]);
  await press('start', electorId);
  assert.equal((await targetOf(electorId))?.state, 'running');
});

for (const [action, undo] of [
  ['stop', 'continue'],
  ['cut-off', 'heal'],
] as const) {
  it(`has buttons that ${action} the leader and nodes, and bring them back with ${undo}`, async () => {
    const { electorId, epoch } = leadership();
    await Promise.all([press(action, electorId), press(action, 'worker-2')]);
    // The news cannot reach all nodes, so the test does not wait for that.
    await eventually('a successor', () => lab.electors.newestAfter(epoch));
    assert.notEqual(leadership().electorId, electorId);
    await Promise.all([untilStands(electorId, false), untilStands('node-3', false)]);
    await Promise.all([press(undo, electorId), press(undo, 'worker-2')]);
    await Promise.all([untilStands(electorId, true), untilStands('node-3', true)]);
  });
}

it('continues without the nodes of a killed process, and takes them back', async () => {
  const group = lab.nodes.groups[0]!;
  await group.worker.kill();
  const { epoch } = leadership();
  await press('step-down');
  const change = await lab.awaitChange(epoch, limits);
  assert.deepEqual([change.nodes, change.reached], [2, 2]);
  await lab.nodes.restart(group);
  await lab.untilMembersAgree(0, limits);
  assert.ok((await fetch(`${lab.httpUrl}/livez`)).ok, 'the first node answers where it did');
});

it('has one leader at a time, and leaves no process and no key when it is closed', async () => {
  assert.deepEqual(lab.electors.leaderships.overlaps(), []);
  const pids = [
    ...lab.electors.all.flatMap(({ pid }) => pid ?? []),
    ...lab.nodes.groups.map(({ worker }) => worker.pid),
    ...lab.etcd.members.flatMap(({ pid }) => pid ?? []),
  ];
  assert.equal(pids.length, electors + 2 + 1);
  await Promise.all([lab.close(), lab.close()]);
  for (const pid of pids) assert.equal(await processRuns(pid), false, `pid ${pid}`);
  await assert.rejects(access(lab.keys ?? ''), { code: 'ENOENT' });
});
