/** Tests of `minEpoch` when epochs restart after `herald lineage raise`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GetLeaderOptions } from '../options/client-options.ts';
import { HeraldClientError } from '../errors.ts';
import { claim, fixture, version, type Fixture } from '../test-support/fixture.ts';

function elect(f: Fixture, lineage: number, epoch: number): void {
  const record = claim(epoch, { validityMs: 60_000 });
  f.network.at('a:1').hold({ ...record, version: version(epoch, epoch, 0, lineage) });
}

/** The leader's id, or the error's message. */
async function ask(f: Fixture, options: GetLeaderOptions = {}): Promise<string> {
  const answer = f.client.getLeader({ ...options, timeoutMs: 1_000 }).then(
    ({ leaderId }) => leaderId,
    (error: unknown) => HeraldClientError.from(error).message,
  );
  await f.clock.advance(1_001);
  return answer;
}

test('a call waiting for minEpoch accepts a lower epoch if the lineage is newer', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  elect(f, 0, 500);
  assert.equal(await ask(f), 'l500');
  const waiting = ask(f, { minEpoch: 600n });
  elect(f, 1, 3);
  assert.equal(await waiting, 'l3');
});

test("after epochs restart in a new lineage, minEpoch set to the old leader's epoch accepts the new leader", async () => {
  await using f = fixture({ seeds: ['a:1'] });
  elect(f, 0, 500);
  assert.equal(await ask(f), 'l500');
  elect(f, 1, 3);
  await f.clock.advance(1);
  assert.equal(await ask(f, { minEpoch: 500n }), 'l3');
  assert.equal(await ask(f, { minEpoch: 501n }), 'l3');
  assert.match(await ask(f, { minEpoch: 4n }), /epoch 4 or newer/);
  assert.match(await ask(f, { minEpoch: 9n }), /epoch 9 or newer/);
});

test('if minEpoch is a fencing token, its lineage takes precedence over its epoch', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  elect(f, 1, 3);
  assert.equal(await ask(f, { minEpoch: version(500) }), 'l3');
  assert.equal(await ask(f, { minEpoch: '1:3' }), 'l3');
  assert.match(await ask(f, { minEpoch: '1:4' }), /^no leader/);
  assert.match(await ask(f, { minEpoch: { lineage: 2, epoch: '1' } }), /^no leader/);
  assert.match(await ask(f, { minEpoch: '1:' }), /^minEpoch: must be lineage:epoch/);
});

test('a new stamp does not satisfy a bare minEpoch', async () => {
  await using f = fixture({ seeds: ['a:1'] });
  elect(f, 10, 500);
  assert.equal(await ask(f), 'l500');
  const waiting = ask(f, { minEpoch: 600n });
  elect(f, 20, 550);
  assert.match(await waiting, /with epoch 600 or newer .* the newest is epoch 550$/);
});
