import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName, parseNodeId, type FencingToken } from '@herald/core';
import { callerSilenceMs, linger, lingerMsMax, newsMs, successorWaitMs } from './linger.ts';
import { JumpingClock } from '../test-support/jumping-clock.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';

const election = parseElectionName('payments');
const id = parseNodeId('b');

function lingerMs({
  knownEpoch = 7n,
  successorAtMs = Infinity,
  hurryAtMs = Infinity,
  calledUntilMs = -Infinity,
  stall = { atMs: Infinity, forMs: 0 },
  successor = { lineage: 0, epoch: 9n },
}): Promise<number> {
  const clock = new JumpingClock();
  const gossip = new MemoryGossip(id);
  const hurry = new AbortController();
  const announce = ({ lineage, epoch }: FencingToken): void => {
    const version = { lineage, epoch, sequence: epoch, renewal: 0 };
    const leader = { id, address: '10.0.0.2:80', metadata: {} };
    gossip.publish({ kind: 'leader', election, version, issuer: id, leader, validityMs: 60_000 });
  };
  const token = { lineage: 0, epoch: 7n };
  announce({ lineage: 0, epoch: knownEpoch });
  clock.startTimer(successorAtMs, () => announce(successor));
  clock.startTimer(hurryAtMs, () => hurry.abort());
  clock.startTimer(stall.atMs, () => clock.stall(stall.forMs));
  const calledAtMs = (): number => Math.min(clock.nowMs(), calledUntilMs);
  const released = [{ election, token, calledAtMs }];
  return clock.runUntil(linger(released, { clock, gossip }, hurry.signal));
}

test('P12: a former leader stays until callers can have heard of its successor', async () => {
  assert.equal(await lingerMs({ successorAtMs: 400 }), 400 + newsMs);
});

test('P12: a former leader stays while callers treat it as the leader, but not for ever', async () => {
  assert.equal(await lingerMs({ successorAtMs: 100, calledUntilMs: 500 }), 500 + callerSilenceMs);
  assert.equal(await lingerMs({ successorAtMs: 0, calledUntilMs: Infinity }), lingerMsMax);
});

test('P12: the time in which the process stalls does not count', async () => {
  const stall = { atMs: 200, forMs: 2_000 };
  assert.equal(await lingerMs({ successorAtMs: 100, stall }), 2_200 + newsMs);
});

test('a leader of a later lineage is a successor, whatever its epoch', async () => {
  const successor = { lineage: 1, epoch: 2n };
  assert.equal(await lingerMs({ successorAtMs: 400, successor }), 400 + newsMs);
});

test('a successor that does not come delays the exit by a bounded time', async () => {
  assert.equal(await lingerMs({}), successorWaitMs + newsMs);
});

test('P12.4: a standby stays only if it was called, or its turn has come', async () => {
  assert.equal(await lingerMs({ knownEpoch: 5n }), 0);
  assert.equal(
    await lingerMs({ knownEpoch: 5n, calledUntilMs: 0, successorAtMs: 100 }),
    callerSilenceMs,
  );
  assert.equal(await lingerMs({ knownEpoch: 9n }), newsMs);
});

test('a second signal ends the lingering', async () => {
  assert.equal(await lingerMs({ hurryAtMs: 35 }), 35);
});
