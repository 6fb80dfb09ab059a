import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { addressesFor, warnOfLoopbackNames } from './loopback-names.ts';

const hostsFile: Readonly<Record<string, string>> = {
  'own.test': '127.0.1.1',
  'lan.test': '10.0.0.1',
  'db.localhost': '127.0.0.1',
  localhost: '127.0.0.1',
};

for (const [title, host, others, insecure, isWarned] of [
  ['its own name, with an etcd elsewhere', 'own.test', ['https://lan.test:2379'], false, true],
  ['its own name, in plain text', 'own.test', ['own.test:1', '10.0.0.2:7400'], true, true],
  ['its own name, with keys and nobody to dial', 'own.test', [], false, true],
  ['its own name, with an unknown other', 'own.test', ['unknown.test:1'], false, true],
  ['a trial with keys', 'own.test', ['https://own.test:2379', '[::1]:7400'], false, false],
  ['a trial with nobody to dial', 'own.test', [], true, false],
  ['a name with a real address', 'lan.test', ['10.0.0.2:7400'], false, false],
  ['an unknown name', 'unknown.test', ['10.0.0.2:7400'], false, false],
  ['localhost', 'localhost', ['10.0.0.2:7400'], false, false],
  ['a name below localhost', 'db.localhost', ['10.0.0.2:7400'], false, false],
  ['a loopback address', '127.0.1.1', ['10.0.0.2:7400'], false, false],
] as const) {
  test(`a listener gets ${isWarned ? 'a' : 'no'} warning for ${title}`, async (t) => {
    t.mock.method(dns, 'lookup', (name: string) => {
      const address = hostsFile[name];
      return address ? Promise.resolve([{ address }]) : Promise.reject(new Error('no such name'));
    });
    const warnings: string[] = [];
    await warnOfLoopbackNames({ listen: { host, port: 7400 } }, { insecure, others }, (...words) =>
      warnings.push(words.join(': ')),
    );
    assert.equal(warnings.length, isWarned ? 1 : 0);
    for (const each of warnings) assert.match(each, /^listen: .* own.test:7400.* 127.0.1.1 /);
  });
}

test('another machine gets the address at which it asked in place of a loopback address', () => {
  const requestAddresses = { remoteAddress: '::ffff:10.0.0.9', localAddress: '::ffff:10.0.0.1' };
  assert.deepEqual(addressesFor(requestAddresses, 'app-1', ['127.0.1.1', '::1']), ['10.0.0.1']);
  assert.deepEqual(addressesFor(requestAddresses, 'app-1', ['127.0.1.1', '10.0.1.1']), [
    '10.0.1.1',
  ]);
  assert.deepEqual(addressesFor(requestAddresses, 'app-2', ['10.0.0.2']), ['10.0.0.2']);
  const onLink = { remoteAddress: 'fe80::9%eth0', localAddress: 'fe80::1%eth0' };
  assert.deepEqual(addressesFor(onLink, 'app-1', ['127.0.1.1']), []);
});

test('the name of a local proxy keeps its loopback address, unlike the name of the machine', () => {
  const requestAddresses = { remoteAddress: '10.0.0.9', localAddress: '10.0.0.1' };
  assert.deepEqual(addressesFor(requestAddresses, 'payments-1.mesh', ['127.0.0.5']), ['127.0.0.5']);
  // A machine may be called localhost, which always means loopback.
  const expected = /localhost/i.test(hostname()) ? '127.0.0.1' : '10.0.0.1';
  assert.deepEqual(addressesFor(requestAddresses, hostname(), ['127.0.0.1']), [expected]);
});

test('a loopback address stays for this machine, and if the leader has asked for one', () => {
  for (const [remoteAddress, localAddress, host] of [
    ['127.0.0.1', '127.0.0.53', 'app-1'],
    ['10.0.0.1', '10.0.0.1', 'app-1'],
    ['10.0.0.9', '10.0.0.1', 'localhost'],
    ['10.0.0.9', '10.0.0.1', '127.0.1.1'],
  ] as const) {
    const addresses = addressesFor({ remoteAddress, localAddress }, host, ['127.0.1.1']);
    assert.deepEqual(addresses, ['127.0.1.1']);
  }
});
