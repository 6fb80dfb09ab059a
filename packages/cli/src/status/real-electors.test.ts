/** Tests `herald status` against real electors with a copied address, and with many elections. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createElector } from '@herald/elector';
import type { Elector, ElectorOptions } from '@herald/elector';
import { exitCodes } from '@herald/program';
import { runHere } from '@herald/program/testing';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';
import type { EndedProgram, EtcdServer } from '@herald/testbed';
import { createProgram } from '../program.ts';

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

const start = (id: string, options: Partial<ElectorOptions> = {}): Promise<Elector> =>
  createElector({
    ttlSeconds: 60,
    id,
    insecure: true,
    listen: '127.0.0.1:0',
    etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
    handleSignals: false,
    elections: ['payments'],
    ...options,
  });

/** Repeats `herald status` through one elector, until its exit code and output match. */
async function untilStatus(asked: Elector, code: number, pattern: RegExp): Promise<void> {
  let last: EndedProgram | undefined;
  const argv = ['status', '--insecure', '--join', asked.address, '--timeout', '10s'];
  const isSo = async (): Promise<boolean> => {
    last = await runHere(createProgram(), argv);
    return last.exit === code && pattern.test(last.stdout);
  };
  await eventually(String(pattern), isSo, { pollMs: 500 }).catch((error: unknown) => {
    throw new Error(`${last?.stdout ?? ''}${last?.stderr ?? ''}`, { cause: error });
  });
}

test('an elector with the --advertise of another one is noticed', async () => {
  // The lease is short, because an elector reports the other one only after that has outlived a lease.
  const copied = { cluster: 'copied', ttlSeconds: 2 };
  await using one = await start('one', copied);
  const { address } = one;
  await using two = await start('two', { ...copied, advertise: address, join: [address] });
  assert.equal(two.address, address);
  await untilStatus(
    one,
    exitCodes.unwell,
    /another elector, two, advertises the address of this one/,
  );
});

test('a cluster is reported as healthy even with more elections than a member can count at once', async () => {
  const elections = Array.from({ length: 24 }, (_, index) => `e${index}`);
  await using one = await start('one', { cluster: 'many', elections });
  await using two = await start('two', { cluster: 'many', elections, join: [one.address] });
  await untilStatus(two, exitCodes.ok, /^All is well/m);
});
