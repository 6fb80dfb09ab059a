/** Tests the commands against real services that share an etcd, but have not joined each other. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { after, before, test } from 'node:test';
import { parseAddress, parseClusterName, parseNodeId } from '@herald/core';
import { createElector, type Elector } from '@herald/elector';
import { exitCodes } from '@herald/program';
import { runHere } from '@herald/program/test-support';
import {
  eventually,
  patienceMs,
  startEtcd,
  type EndedProgram,
  type EtcdServer,
} from '@herald/testbed';
import type { MemberList } from '@herald/wire';
import { createProgram } from '../program.ts';
import { untilStatus } from '../test-support/until-status.ts';
import { isSameGroup } from './other-groups.ts';

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

const start = (cluster: string, id: string, name: string, ...join: string[]): Promise<Elector> =>
  createElector({
    ...{ cluster, id, join, elections: [name] },
    ttlSeconds: 60,
    insecure: true,
    listen: '127.0.0.1:0',
    etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
    handleSignals: false,
  });

const at = (...addresses: string[]): string[] => ['--insecure', '--join', addresses.join()];
const run = (...argv: string[]): Promise<EndedProgram> => runHere(createProgram(), argv);

interface Status {
  readonly elections: readonly { readonly election: string }[];
  readonly otherGroups: readonly object[];
  readonly notes: readonly string[];
}

async function statusAt(...addresses: string[]): Promise<Status> {
  const { stdout } = await run('status', '--json', '--timeout', '20s', ...at(...addresses));
  return JSON.parse(stdout) as Status;
}

test('status shows one group and notes the other, even if both use the same ids', async () => {
  await using a1 = await start('two', 'one', 'payments');
  await using a2 = await start('two', 'two', 'payments');
  await using b1 = await start('two', 'one', 'orders');
  await using b2 = await start('two', 'two', 'orders');
  const note = /^Note: [\d.:]+: another group of members, with (orders|payments), .* --join /m;
  await untilStatus(at(a2.address, b2.address), exitCodes.ok, note);
  const { elections, otherGroups } = await eventually(
    'the other group',
    async () => {
      const status = await statusAt(a1.address, b1.address);
      return status.notes.some((each) => each.includes(', with ')) ? status : undefined;
    },
    { pollMs: 500 },
  );
  const shown = elections.map(({ election }) => election).join();
  const [{ address }, name] = shown === 'payments' ? [b1, 'orders'] : [a1, 'payments'];
  assert.deepEqual(otherGroups, [{ address, cluster: 'two', elections: [name] }]);
});

test('status names the leader of an election in another group, and does not advise to stop it', async () => {
  await using a = await start('mixed', 'a', 'payments');
  await using b = await start('mixed', 'b', 'orders');
  await untilStatus(at(b.address), exitCodes.unwell, /^orders +b /m);
  // The command picks its group at random.
  await untilStatus(
    ['orders', '--timeout', '2s', ...at(a.address, b.address)],
    exitCodes.unwell,
    /as a sees it/,
    /another group of members, with orders,/,
    /^orders +b /m,
    /b at \S+ leads orders in another group .*\n.*ask that group alone/,
  );
});

test('a member of another cluster is noted without the advice to join it', async () => {
  await using a = await start('red', 'a', 'payments');
  await using b = await start('blue', 'b', 'payments');
  const note = /: another cluster, (red|blue), with payments, is not shown here$/m;
  await untilStatus(at(a.address, b.address), exitCodes.unwell, note);
});

test('a joined service, an alias and a silent address add no note', async (t) => {
  await using a = await start('joined', 'a', 'payments');
  await using b = await start('joined', 'b', 'orders', a.address);
  const silent = createServer((socket) => socket.on('error', () => undefined).resume());
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  t.after(() => silent.close());
  await untilStatus(at(a.address), exitCodes.unwell, /^orders +b /m);
  const { port } = silent.address() as AddressInfo;
  const alias = b.address.replace('127.0.0.1', 'localhost');
  const { notes, otherGroups } = await statusAt(a.address, alias, `127.0.0.1:${port}`);
  assert.deepEqual({ notes, otherGroups }, { notes: [], otherGroups: [] });
});

test('a member that the list lacks belongs to the group if it knows a listed member', () => {
  const listOf = (self: string): MemberList => ({
    cluster: parseClusterName('prod'),
    members: [memberOf(self, true)],
  });
  const memberOf = (id: string, self: boolean): MemberList['members'][number] => ({
    contact: {
      nodeId: parseNodeId(id),
      address: parseAddress(`${id}:1`),
      role: 'node',
      generation: 1,
    },
    ...{ self, linked: false, inTree: false, roundTripMs: 0 },
    facts: {
      ...{ status: 'up', reachability: 'reachable', suspected: false, unreachableForMs: 0 },
      ...{ zone: '', build: '', metadata: {} },
    },
  });
  const alone = listOf('new');
  const joined = { ...alone, members: [...alone.members, memberOf('old', false)] };
  assert.equal(isSameGroup(listOf('old'), alone), false);
  assert.equal(isSameGroup(listOf('old'), joined), true);
});

test("commands do not claim that nobody leads another group's election, and name the cause", async () => {
  await using a = await start('unheard', 'a', 'payments');
  await using b = await start('unheard', 'b', 'orders');
  await untilStatus(at(b.address), exitCodes.unwell, /^orders +b /m);
  const commands = [
    [exitCodes.unwell, 'status'],
    [exitCodes.noLeader, 'leader'],
    [exitCodes.noLeader, 'step-down'],
    [exitCodes.noLeader, 'convergence'],
    [exitCodes.noLeader, 'trace'],
  ] as const;
  const namesCause = async (code: number, command: string): Promise<boolean> => {
    const ran = await run(command, 'orders', '--timeout', '1s', ...at(a.address));
    const text = ran.stdout + ran.stderr;
    assert.doesNotMatch(text, /nobody leads/);
    return ran.exit === code && text.includes('may not have joined these members');
  };
  await Promise.all(
    commands.map(([code, command]) =>
      eventually(command, () => namesCause(code, command), { pollMs: 500 }),
    ),
  );
});
