/** Which addresses of a name with both IP families a member is given. Nothing is dialled. */
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { test, type TestContext } from 'node:test';
import { parseAddress } from '@herald/core';
import { SeedNames } from './seed-names.ts';

const own = ['192.0.2.1', '2001:db8::1'];
const listed = (ips: string[]) => ips.map((address) => ({ address }));

/** Looks the name up once for each entry of `linkCounts`, and returns the seeds after each lookup. */
async function seedsOf(t: TestContext, name: string, ips: string[], linkCounts: number[]) {
  t.mock.method(dns, 'lookup', () => Promise.resolve(listed(ips)));
  t.mock.method(os, 'networkInterfaces', () => ({ eth0: listed(own) }));
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const seeds = new Set<string>();
  const steps: string[] = [];
  const member = {
    closing: AbortSignal.abort(),
    nowMs: () => 0,
    links: () => ({ length: linkCounts[steps.length] }),
    introduce(added: string[], _role: unknown, gone: string[] = []) {
      for (const each of gone) seeds.delete(each);
      for (const each of added) seeds.add(each);
    },
  };
  const names = new SeedNames(member as never, { address: own[0]!, family: 'IPv4', port: 1 }, []);
  while (steps.length < linkCounts.length) {
    await names.keepResolving(parseAddress(`${name}:1`));
    steps.push([...seeds].join(' '));
  }
  return steps;
}

test('K8: the other IP family is tried only while the first has brought no link', async (t) => {
  const ips = ['192.0.2.7', '2001:db8::7', '2001:db8::8'];
  const first = '[2001:db8::7]:1 [2001:db8::8]:1';
  assert.deepEqual(await seedsOf(t, 'seeds.test', ips, [0, 0, 1]), [
    first,
    `${first} 192.0.2.7:1`,
    first,
  ]);
});

test('K8: a lone member does not take its own address of the other family for a seed', async (t) => {
  assert.deepEqual(await seedsOf(t, 'lone.test', own, [0, 0]), ['', '']);
});
