/**
 * Options from JavaScript programs, which no compiler has checked. They are either converted, or
 * refused by the option's name.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseClusterName, parseNodeId } from '@herald/core';
import { takeSettings, type ElectorSettings } from './settings.ts';

const plain = { insecure: true, elections: { payments: '10.0.0.7:8080' } };

function settingsOf(options: Readonly<Record<string, unknown>>): ElectorSettings {
  return takeSettings({ ...plain, ...options });
}

test('strings, numbers and single values are converted to the declared types', () => {
  const typed = settingsOf({
    id: '7',
    ttlSeconds: 5,
    surviveOutageMs: 30_000,
    priority: 20,
    preemptDelayMs: 60_000,
    join: ['127.0.0.1:1'],
    allowForeign: false,
    lastWill: true,
    handleSignals: false,
    etcd: { endpoints: ['http://127.0.0.1:2379'], waitMs: 500, callTimeoutMs: 100 },
    elections: [{ name: 'payments', address: '10.0.0.7:8080', metadata: { port: '8080' } }],
  });
  const given = settingsOf({
    id: 7,
    ttlSeconds: '5',
    surviveOutageMs: '30000',
    priority: '20',
    preemptDelayMs: '60000',
    join: '127.0.0.1:1',
    allowForeign: 'false',
    lastWill: 'true',
    handleSignals: 'no',
    state: null,
    health: null,
    etcd: { endpoints: 'http://127.0.0.1:2379', waitMs: '500', callTimeoutMs: '100' },
    elections: [{ name: 'payments', address: '10.0.0.7:8080', metadata: { port: 8080 } }],
  });
  assert.deepEqual(given, typed);
});

test('elections can be given by name, as a list, or as on the command line', () => {
  const forms = [
    { a: '10.0.0.7:1', b: null },
    ['a=10.0.0.7:1', 'b'],
    'a=10.0.0.7:1,b',
    [{ name: 'a', address: '10.0.0.7:1' }, { name: 'b' }],
  ];
  const meant = new Map([
    ['a', { address: '10.0.0.7:1', metadata: {} }],
    ['b', { metadata: {} }],
  ]);
  for (const elections of forms) assert.deepEqual(settingsOf({ elections }).elections, meant);
});

test('an ambiguous value is refused, with option, rule and value', () => {
  for (const [options, message] of [
    [{ insecure: 'fasle' }, 'insecure: must be true or false, got "fasle"'],
    [{ ttlSeconds: '2.5' }, 'ttlSeconds: must be a whole number from 1 to 86400, got "2.5"'],
    [{ join: 'a' }, 'join: must be host:port (IPv6 hosts in brackets), got "a"'],
    [{ elections: [7] }, 'elections[0]: must be a name, or { name, address }, got 7'],
    [
      { elections: [{ name: 'a', metadata: { tags: {} } }] },
      'elections.a.metadata.tags: must be text, got an object',
    ],
    [
      { etcd: { endpoints: 'http://a', user: { username: 'root' } } },
      'etcd.user.password: must be text, got undefined',
    ],
  ] as const) {
    assert.throws(() => settingsOf(options), { code: 'INVALID_VALUE', message });
  }
});

test('own-address is never advertised literally', () => {
  let address: string | undefined;
  try {
    const { elections } = settingsOf({ elections: { a: 'own-address:80' } });
    [address] = [...elections.values()].map((each) => each.address);
  } catch (error) {
    // The machine may have several addresses, or none.
    address = String(error).replace(/^.*elections\.a: own-address: this machine has /, '');
  }
  assert.ok(address !== undefined && !address.includes('own-address'), address);
});

test('the certificate supplies the defaults for options that are not given', () => {
  const name = parseNodeId('elector-1');
  const identity = { cluster: parseClusterName('prod'), role: 'elector', name } as const;
  const { cluster, id } = takeSettings({ elections: ['a'] }, identity);
  assert.deepEqual([cluster, id], ['prod', 'elector-1']);
  assert.equal(takeSettings({ elections: ['a'], id: 'b' }, identity).id, 'b');
});

test('a listening address means this machine, with a warning, if all members are on it', () => {
  const warnings: string[] = [];
  const addresses = { advertise: '0:7400', join: ['0.0.0.0:7401'], elections: { a: '[::]:80' } };
  const settings = takeSettings({ ...plain, ...addresses }, undefined, (field, text) => {
    warnings.push(`${field}: ${text}`);
  });
  assert.equal(settings.advertise, '127.0.0.1:7400');
  assert.deepEqual(settings.join, ['127.0.0.1:7401']);
  assert.deepEqual([...settings.elections.values()], [{ address: '[::1]:80', metadata: {} }]);
  assert.deepEqual(
    warnings.map((each) => each.split(' is for listening')[0]),
    ['join[0]: 0.0.0.0:7401', 'advertise: 0:7400', 'elections.a: [::]:80'],
  );
  const elsewhere = { ...plain, advertise: '10.0.0.7:7400', elections: { a: '0.0.0.0:80' } };
  assert.throws(
    () => takeSettings(elsewhere),
    /^InvalidValueError: elections\.a: must be the host:port/,
  );
});

test('join takes 1,024 addresses and etcd 16, and an endless list is refused at once', () => {
  const many = Array.from({ length: 1_024 }, (_, index) => `127.0.0.1:${index + 1}`);
  assert.equal(takeSettings({ ...plain, join: many }).join.length, 1_024);
  function* endless(): Generator<string> {
    for (;;) yield 'http://127.0.0.1:2379';
  }
  for (const [field, max] of Object.entries({ join: 1_024, etcd: 16 })) {
    assert.throws(() => takeSettings({ ...plain, [field]: endless() }), {
      message: new RegExp(`^${field}: must have .* ${max} entries, got more$`),
    });
  }
});
