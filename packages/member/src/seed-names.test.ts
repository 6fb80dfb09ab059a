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

/** What a member has at a lookup. An elector counts itself among the live electors. */
const alone = { links: 0, electors: 0 };
const loneElector = { links: 0, electors: 1 };
const amongNodes = { links: 1, electors: 0 };
const joined = { links: 1, electors: 1 };

/** Looks the name up once for each of the states, and returns the seeds after each lookup. */
async function seedsOf(t: TestContext, name: string, ips: string[], states: (typeof alone)[]) {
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
    links: () => ({ length: states[steps.length]?.links }),
    liveElectors: () => ({ members: { length: states[steps.length]?.electors } }),
    introduce(added: string[], _role: unknown, gone: string[] = []) {
      for (const each of gone) seeds.delete(each);
      for (const each of added) seeds.add(each);
    },
  };
  const names = new SeedNames(member as never, { address: own[0]!, family: 'IPv4', port: 1 }, []);
  while (steps.length < states.length) {
    await names.keepResolving(parseAddress(`${name}:1`));
    steps.push([...seeds].join(' '));
  }
  return steps;
}

const dualStack = ['192.0.2.7', '2001:db8::7', '2001:db8::8'];
const first = '[2001:db8::7]:1 [2001:db8::8]:1';
const both = `${first} 192.0.2.7:1`;

for (const [who, state] of [
  ['a node', alone],
  ['an elector', loneElector],
] as const) {
  test(`K8: ${who} tries the other IP family if the first has brought no link`, async (t) => {
    const seeds = await seedsOf(t, 'seeds.test', dualStack, [state, state, joined]);
    assert.deepEqual(seeds, [first, both, first]);
  });
}

test('K8: linked nodes try the other IP family while no elector is live', async (t) => {
  const seeds = await seedsOf(t, 'seeds.test', dualStack, [alone, joined, amongNodes, joined]);
  assert.deepEqual(seeds, [first, first, both, first]);
});

test('K8: a lone member does not take its own address of the other family for a seed', async (t) => {
  assert.deepEqual(await seedsOf(t, 'lone.test', own, [alone, alone]), ['', '']);
});
