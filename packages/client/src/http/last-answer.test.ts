/** How long a POST waits for a leader that was replaced. The sockets are real, and the client's time is virtual. */
import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { test } from 'node:test';
import type { TestContext } from 'node:test';
import { eventually } from '@herald/testbed';
import type { HeraldClientError } from '../errors.ts';
import { claim, fixture } from '../test-support/fixture.ts';
import { serve } from '../test-support/http-service.ts';

async function postThatWaits(t: TestContext) {
  let response: ServerResponse | undefined;
  const { address, kill } = await serve((_request, each) => (response = each));
  const { client, clock, network } = fixture({ seeds: ['a:1'], timeoutMs: 10_000 });
  t.after(kill);
  t.after(() => client.close());
  client.follow(() => undefined);
  const node = network.at('a:1');
  let renewal = 0;
  const renew = (validityMs = 3_000): void => {
    const record = claim(7, { renewal: renewal++, validityMs });
    node.hold({ ...record, leader: { ...record.leader, address } });
  };
  renew();
  const outcome = client.fetch('/', { method: 'POST', body: 'order' }).then(
    (answer) => answer.text(),
    (error: unknown) => (error as HeraldClientError).code,
  );
  await eventually('the request arrives', () => response !== undefined);
  const answerAfterChange = async (delayMs: number): Promise<string> => {
    node.hold(claim(8));
    await clock.advance(delayMs);
    response?.end('booked');
    return outcome;
  };
  return { clock, node, renew, answerAfterChange };
}

test('P5.8: a POST waits for a leader that has handed over', async (t) => {
  const { clock, renew, answerAfterChange } = await postThatWaits(t);
  await clock.advance(2_000);
  renew();
  await clock.advance(2_000);
  renew(0);
  await clock.advance(10);
  assert.equal(await answerAfterChange(5_000), 'booked');
});

test('P5.8: that wait ends with the limit of the call', async (t) => {
  const { answerAfterChange } = await postThatWaits(t);
  assert.equal(await answerAfterChange(10_000), 'DEADLINE_EXCEEDED');
});

test('P5.8: a POST waits only 500 ms for a leader whose record had expired', async (t) => {
  const { clock, answerAfterChange } = await postThatWaits(t);
  await clock.advance(3_100);
  assert.equal(await answerAfterChange(510), 'ABORTED');
});

test('P5.8: a POST waits if the client has missed the renewals, because its member was away', async (t) => {
  const { clock, node, renew, answerAfterChange } = await postThatWaits(t);
  const { behaviour } = node;
  node.behaviour = 'refuses';
  node.dropWatches();
  await clock.advance(3_100);
  renew();
  node.behaviour = behaviour;
  assert.equal(await answerAfterChange(5_000), 'booked');
});
