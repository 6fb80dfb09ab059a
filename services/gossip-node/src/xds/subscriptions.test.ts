import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Subscriptions } from './subscriptions.ts';

const nowhere = (): undefined => undefined;

test('every election has a listener and a cluster', () => {
  const subscriptions = new Subscriptions();
  assert.ok(subscriptions.update('listener', { names: ['payments', 'no election!'], nonce: '' }));
  assert.deepEqual(subscriptions.answer('listener', nowhere), {
    kind: 'listener',
    nonce: '1',
    resources: [{ name: 'payments' }, { name: 'no election!' }],
  });
});

test('only known endpoints are sent, and no answer is sent while none is known', () => {
  const subscriptions = new Subscriptions();
  subscriptions.update('endpoints', { names: ['payments', 'invoices'], nonce: '' });
  assert.equal(subscriptions.answer('endpoints', nowhere), undefined);
  const endpoint = { host: '10.0.0.1', port: 80 };
  const answer = subscriptions.answer('endpoints', (name) =>
    name === 'payments' ? endpoint : undefined,
  );
  assert.deepEqual(answer?.resources, [{ name: 'payments', endpoint }]);
});

test('an acknowledgement gets no answer, nor does a request with an outdated nonce', () => {
  const subscriptions = new Subscriptions();
  const ask = (names: readonly string[], nonce: string): boolean =>
    subscriptions.update('cluster', { names, nonce });
  assert.ok(ask(['a'], ''));
  subscriptions.answer('cluster', nowhere);
  assert.ok(!ask(['a'], '1'), 'an acknowledgement');
  assert.ok(!ask(['a', 'b'], ''), 'sent before the answer was read');
  assert.ok(ask(['b', 'a'], '1'), 'the same wish, after it was read');
  subscriptions.answer('cluster', nowhere);
  assert.ok(!ask(['a', 'b'], '2'));
  assert.ok(ask([], '2'), 'the client follows nobody any more');
  assert.deepEqual(subscriptions.answer('cluster', nowhere)?.resources, []);
});
