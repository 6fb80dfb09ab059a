/** The output and exit codes of `herald convergence` and `trace`, against a cluster in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseNodeId, type CensusEntry } from '@herald/core';
import type { ConvergenceAnswer } from '@herald/wire';
import { exitCodes } from '@herald/program';
import { formatConvergence, formatTrace } from './convergence.ts';
import { ask, cluster, election, leader, run, screen } from '../test-support/memory-cluster.ts';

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
