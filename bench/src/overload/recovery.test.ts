import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recoveryOf } from './recovery.ts';

const [backMs, endMs] = [100, 200];
const former = { epoch: 1n, beginMs: 0, endMs: 105 };
const at = (atMs: number, epoch?: bigint) => ({ atMs, epoch });

test('a leadership from before the outage or after the measurement does not count as a recovery', () => {
  const late = { epoch: 2n, beginMs: 201 };
  assert.deepEqual(recoveryOf([former, late], [[at(1, 1n), at(202, 2n)]], backMs, endMs), {
    ledMs: undefined,
    knownMs: undefined,
    lost: 0,
  });
});

test('all clients know the leader when they name it at the same time, while it leads', () => {
  const leaderships = [
    { epoch: 3n, beginMs: 130 },
    former,
    { epoch: 2n, beginMs: 110, endMs: 120 },
  ];
  const clients = [
    [at(111, 2n), at(131, 3n), at(135), at(150, 3n)],
    [at(125, 2n), at(140, 3n)],
  ];
  assert.deepEqual(recoveryOf(leaderships, clients, backMs, endMs), {
    ledMs: 10,
    knownMs: 50,
    lost: 1,
  });
});

test('a leader that regains its epoch is known when clients name it again', () => {
  const leaderships = [former, { epoch: 1n, beginMs: 110 }];
  const clients = [[at(1, 1n), at(50), at(115, 1n)]];
  assert.equal(recoveryOf(leaderships, clients, backMs, endMs).knownMs, 15);
});
