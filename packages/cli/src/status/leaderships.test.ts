/** Tests that `herald status` tells two leaders from a hand-over, against electors whose answers are scripted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseClusterName, type Address } from '@herald/core';
import type { Transport } from '@herald/client';
import { exitCodes } from '@herald/program';
import type { MemberInfo, MemberList } from '@herald/wire';
import {
  clusterOf,
  leading,
  never,
  run,
  waiting,
  type Cluster,
  type Standing,
} from '../test-support/memory-cluster.ts';

interface Scene {
  /** The successive answers of `a` and `c`. The last one repeats. `b` is a standby. */
  readonly a: readonly Standing[];
  readonly c: readonly (Standing | undefined)[];
  /** By default `c` has left and started again, and knows nobody. */
  readonly isJoined?: true;
  readonly clusterOfC?: string;
}

async function statusOf(scene: Scene, ...more: string[]): ReturnType<typeof run> {
  const standings: Record<string, Standing | undefined> = { a: leading, b: waiting, c: waiting };
  const scripts: Record<string, (Standing | undefined)[]> = {
    a: [...scene.a],
    b: [waiting],
    c: [...scene.c],
  };
  const { network, operator } = clusterOf(standings);
  const direct = { ...network.transport(), ...operator };
  const list = await direct.members(parseAddress('node-1:1'), never);
  const isC = ({ contact }: MemberInfo): boolean => contact.nodeId === 'c';
  const asLeft = (member: MemberInfo): MemberInfo => ({
    ...member,
    facts: member.facts && { ...member.facts, status: 'left' },
  });
  const listAt = (address: Address): MemberList => {
    if (scene.isJoined) return list;
    if (address !== 'c:1')
      return { ...list, members: list.members.map((each) => (isC(each) ? asLeft(each) : each)) };
    const members = list.members.filter(isC).map((each) => ({ ...each, self: true }));
    return { cluster: parseClusterName(scene.clusterOfC ?? 'prod'), members };
  };
  const scripted: Cluster['operator'] & Pick<Transport, 'members'> = {
    ...operator,
    // The command shows the group of whichever address gives it the whole list.
    members: (address, _call, sample) =>
      Promise.resolve(listAt(sample?.sampleSize === 0 ? parseAddress('node-1:1') : address)),
    status: (address, ...rest) => {
      const id = address.replace(':1', '');
      const script = scripts[id] ?? [];
      standings[id] = script.length > 1 ? script.shift() : script[0];
      return operator.status(address, ...rest);
    },
  };
  return run({ network, operator: scripted }, ['status', '--join', 'node-1:1,c:1', ...more]);
}

test('a replica that has left and leads by itself is a second leader', async () => {
  const scene = { a: [leading], c: [leading] };
  const { code, stdout } = await statusOf(scene);
  assert.match(stdout, /a at a:1, c at c:1 lead payments at the same time/);
  assert.equal(code, exitCodes.unwell);
  const other = await statusOf(scene, 'orders', '--timeout', '50ms');
  assert.doesNotMatch(other.stdout, /at the same time/);
});

const healthy: Readonly<Record<string, Scene>> = {
  'a hand-over between two answers': { a: [leading, waiting], c: [leading], isJoined: true },
  'a hand-over between two groups': { a: [leading], c: [leading, waiting] },
  'a leader that hands over and exits': { a: [leading], c: [leading, undefined] },
  'a hand-over there and back': { a: [leading], c: [leading, { ...leading, place: 3 }] },
  'a restarted standby that has not joined yet': { a: [leading], c: [waiting] },
  'the leader of another cluster': { a: [leading], c: [leading], clusterOfC: 'staging' },
};

for (const [what, scene] of Object.entries(healthy)) {
  test(`${what} is not a second leader`, async () => {
    assert.match((await statusOf(scene)).stdout, /^All is well\.$/m);
  });
}
