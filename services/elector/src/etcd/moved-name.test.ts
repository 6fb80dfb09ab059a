import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { createLogger } from '@herald/program/log';
import { lookUpHost, rememberAddresses, slowLookUpMs } from '@herald/wire/look-up-host';
import { waitForEtcd } from './wait-for-etcd.ts';

test('a starting elector waits for a slow DNS lookup instead of dialling a cached etcd address', async (t) => {
  t.mock.method(dns, 'lookup', () => delay(slowLookUpMs, [{ address: '::1', family: 6 }]));
  rememberAddresses('etcd.test', ['127.0.0.1']);
  const dialled: string[] = [];
  const open = async (): Promise<void> => {
    dialled.push(...(await lookUpHost('etcd.test')));
  };
  await waitForEtcd(open, {
    endpoints: ['http://etcd.test:2379'],
    logger: createLogger({ name: 'test', level: 'fatal' }),
    random: Math.random,
    signal: new AbortController().signal,
    waitMs: 60_000,
  });
  assert.deepEqual(dialled, ['::1']);
});
