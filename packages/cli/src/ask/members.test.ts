/** The output and exit codes of `herald members` and `links`, against a cluster in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseClusterName, parseNodeId } from '@herald/core';
import type { MemberInfo } from '@herald/wire';
import { exitCodes } from '@herald/program';
import { formatMembers } from './members.ts';
import {
  cluster,
  clusterOf,
  leading,
  run,
  screen,
  waiting,
  type Cluster,
} from '../test-support/memory-cluster.ts';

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
