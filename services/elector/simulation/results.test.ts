/** What an elector hands to its program. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNodeId } from '@herald/core';
import { candidacyOf, election, threeInLine } from './scene.ts';
import { successorOf } from '#src/hand-over/successor';
import { compareTokens, fence, leaderGuard } from '#src/guard/index';
import { MemoryGossip } from '#src/test-support/memory-gossip';

const throughJson = <T>(value: T): T => JSON.parse(JSON.stringify(value)) as T;

test('P8: a token can be logged, and fence and guard accept its JSON and its text', async () => {
  const { a, b } = await threeInLine();
  const leadership = candidacyOf(a).currentLeadership();
  assert.ok(leadership !== undefined);
  const { epoch, token } = leadership;
  const logged: unknown = token;
  const text = String(logged);
  const { lineage } = token;
  assert.equal(text, `${lineage}:${epoch}`);
  assert.deepEqual(token, { lineage, epoch });
  assert.deepEqual(structuredClone(token), token);
  assert.deepEqual(throughJson({ ...leadership }).token, { lineage, epoch: String(epoch) });

  const guardAt = (machine: typeof a) => {
    const elector = { election: () => candidacyOf(machine), member: machine.life.gossip };
    return leaderGuard({ ...elector, id: parseNodeId(machine.id) }, election);
  };
  for (const form of [text, throughJson(token), throughJson(candidacyOf(a).version ?? '')]) {
    assert.equal(compareTokens(form, token), 0);
    const store = fence(form);
    store.admit(form);
    assert.equal(JSON.stringify(store.highest), JSON.stringify(token));
    assert.throws(() => store.admit(`${token.lineage}:${epoch - 1n}`), { code: 'STALE_EPOCH' });
    assert.equal(guardAt(a).check(form), undefined);
    const refusal = throughJson(guardAt(b).check(form));
    assert.equal(refusal?.known?.sealed.record.version.epoch, String(epoch));
  }
  assert.notEqual(guardAt(a).check(`${token.lineage + 1}:1`), undefined);
  for (const bad of ['17', '0.17', '0:', '0:1:2', '[object Object]']) {
    assert.throws(() => fence(bad), { code: 'INVALID_ARGUMENT' });
  }
});

test('the result of a step-down can be logged', async () => {
  const { a, world } = await threeInLine();
  const epoch = String(candidacyOf(a).epoch);
  const ending = candidacyOf(a).stepDown('', { to: 'c' });
  await world.run(5_000);
  assert.deepEqual(throughJson(await ending), { epoch, successor: 'c' });
});

test('a successor is found by lineage first, and then by epoch', async () => {
  const { a, world } = await threeInLine();
  const gossip = new MemoryGossip(parseNodeId('tier'));
  const elect = (name: string, lineage: number, epoch: bigint): void => {
    const id = parseNodeId(name);
    const version = { lineage, epoch, sequence: epoch, renewal: 0 };
    const leader = { id, address: '10.0.0.4:80', metadata: {} };
    gossip.publish({ kind: 'leader', election, version, issuer: id, leader, validityMs: 60_000 });
  };
  elect('former', 0, 500n);
  const found = successorOf({ clock: a.life.process, gossip }, election, { lineage: 1, epoch: 9n });
  await world.run(100);
  elect('next', 2, 3n);
  await world.run(5_000);
  assert.equal(await found, 'next');
});
