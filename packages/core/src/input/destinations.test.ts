/**
 * Wildcard addresses in every spelling that systems accept. They are valid for listening, but not
 * as destinations.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { takeDestination } from './destinations.ts';
import { bareHost, dialableHost, hostKind, hostOf, joinAddress, splitAddress } from './hosts.ts';

const wildcards = [
  ...['0.0.0.0', '0', '00', '0.0', '0x0', '0x', '0.0.0.0.', '0000.0x0.0.0'],
  ...['[::]', '[0::0]', '[0:0:0:0:0:0:0:0]', '[::0.0.0.0]', '[::%eth0]'],
  ...['[::ffff:0.0.0.0]', '[::FFFF:0:0]', '[0:0:0:0:0:ffff:0:0]'],
];
const loopbacks = [
  ...['127.0.0.1', '127.1', '0x7f.1', '017700000001', '2130706433', 'localhost', 'LOCALHOST.'],
  ...['[::1]', '[0:0:0:0:0:0:0:1]', '[::1%lo]', '[::ffff:127.0.0.1]', '[::ffff:7f00:1]'],
];
const others = [
  ...['10.0.0.7', '0.0.0.1', '256.0.0.0', '0.0.0.0.0', 'a', 'x0', '0.example', '127.0.0.1.example'],
  ...['[1::]', '[::2]', '[ffff::]', '[::ffff]', '[::ffff:0]', '[64:ff9b::]', '[fe80::1%eth0]'],
  ...['[:]', '[:::]', '[0:0:0]', '[::0::]', '[::ffff:0.0.0.x]'],
];

test('hostKind recognises wildcard and loopback addresses in every notation', () => {
  for (const host of wildcards) assert.equal(hostKind(host), 'wildcard', host);
  for (const host of loopbacks) assert.equal(hostKind(host), 'loopback', host);
  for (const host of others) assert.equal(hostKind(host), 'other', host);
  const addresses = ['a:1', 'http://a:1', 'https://a', '[::1]:1', 'http://[::1]:1'];
  assert.deepEqual(addresses.map(hostOf), ['a', 'a', 'a', '[::1]', '[::1]']);
});

test('an IPv6 host has brackets before a port, and none when passed to a socket', () => {
  for (const [host, address] of [
    ['::1', '[::1]:80'],
    ['10.0.0.1', '10.0.0.1:80'],
    ['node-1.herald', 'node-1.herald:80'],
  ] as const) {
    assert.equal(joinAddress({ host, port: 80 }), address);
    assert.equal(joinAddress({ host: hostOf(address), port: 80 }), address);
    assert.deepEqual(splitAddress(address), { host, port: 80 });
    assert.equal(bareHost(hostOf(address)), host);
    assert.equal(bareHost(host), host);
  }
});

test('dialableHost maps wildcard hosts to loopback and keeps other hosts', () => {
  const hosts = ['0.0.0.0', '0', '::', '[::]', '::ffff:0.0.0.0', '::1', '10.0.0.7', 'node-1'];
  const dialled = [
    '127.0.0.1',
    '127.0.0.1',
    '[::1]',
    '[::1]',
    '127.0.0.1',
    '[::1]',
    '10.0.0.7',
    'node-1',
  ];
  assert.deepEqual(hosts.map(dialableHost), dialled);
});

test('a wildcard address is accepted as a destination only if all callers are local', () => {
  const warnings: string[] = [];
  const take = (given: string, isLocal: boolean, here?: string): string =>
    takeDestination(given, 'address', {
      isLocal,
      ...(here !== undefined && { here }),
      warn: (field, text) => warnings.push(`${field}: ${text}`),
    });
  assert.equal(take('10.0.0.7:80', false), '10.0.0.7:80');
  assert.equal(warnings.length, 0);
  for (const host of wildcards) {
    assert.match(take(`${host}:80`, true), /^(127\.0\.0\.1|\[::1\]):80$/);
    assert.throws(() => take(`${host}:80`, false), {
      field: 'address',
      message:
        /^address: must be the host:port by which others reach it; a caller that dials .* reaches its own machine, got "/,
    });
  }
  assert.equal(warnings.length, wildcards.length);
  assert.match(warnings[0] ?? '', /^address: 0\.0\.0\.0:80 .* taken as 127\.0\.0\.1:80;/);
  assert.equal(take('[::]:80', true, '127.0.0.1'), '127.0.0.1:80');
});
