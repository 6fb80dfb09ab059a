/** The addresses that are advertised for a member and its service. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseListenAddress } from './listen-address.ts';
import { takeAdvertised, takeServiceAddress, type NetworkOptions } from './reachable.ts';

function networkOf(listen: string, more: Partial<NetworkOptions> = {}): NetworkOptions {
  return { listen: parseListenAddress(listen), others: [], insecure: true, ...more };
}

const warnings: string[] = [];
const warn = (field: string, text: string): void => void warnings.push(`${field}: ${text}`);
const advertised = (value: string | undefined, network: NetworkOptions): string | undefined =>
  takeAdvertised(value, 'advertise', network, warn).advertise;
const service = (value: string, network: NetworkOptions): string =>
  takeServiceAddress(value, 'address', network, warn);

test('a wildcard address becomes this machine if all others are on it', () => {
  const members = { others: ['127.0.0.1:7400', '[::ffff:127.0.0.1]:1', 'http://0.0.0.0:2379'] };
  assert.equal(service('0.0.0.0:8080', networkOf('127.0.0.1:7400', members)), '127.0.0.1:8080');
  assert.equal(service('[::]:8080', networkOf('0.0.0.0:7400', members)), '[::1]:8080');
  const secured = networkOf('127.0.0.1:7400', { insecure: false });
  assert.equal(service('0:8080', secured), '127.0.0.1:8080');
  // Not [::1], because the member does not listen there.
  assert.equal(advertised('[::]:7400', networkOf('127.0.0.1:7400')), '127.0.0.1:7400');
  assert.equal(warnings.length, 4);
});

test('a wildcard address is refused if others are on other machines, with an address that would work', () => {
  const networks = [
    networkOf('0.0.0.0:7400', { insecure: false }),
    networkOf('10.0.0.7:7400'),
    networkOf('127.0.0.1:7400', { others: ['127.0.0.1:7400', '10.0.0.8:7400'] }),
  ];
  for (const network of networks) {
    const message =
      /: must be the host:port by which others reach it; a caller that dials 0\.0\.0\.0 /;
    assert.throws(() => service('0.0.0.0:8080', network), { field: 'address', message });
    assert.throws(() => advertised('0.0.0.0:7400', network), { field: 'advertise', message });
    assert.equal(service('10.0.0.7:8080', network), '10.0.0.7:8080');
  }
});

test('a member has an advertised address only if others are elsewhere, and never one that it does not serve', () => {
  const others = ['10.0.0.8:7400'];
  for (const listen of ['0.0.0.0:7400', '0:7400', '[::]:7400', '127.0.0.1:7400'])
    assert.equal(advertised(undefined, networkOf(listen)), undefined);
  for (const listen of ['127.0.0.1:7400', '[::]:0']) {
    assert.throws(() => advertised(undefined, networkOf(listen, { others })), {
      message: /^advertise: is required, since others cannot reach this process at /,
    });
  }
  assert.equal(advertised(undefined, networkOf('10.0.0.7:7400', { others })), undefined);
});

test("by default a member advertises an election's host on this machine, or else the machine's only address", () => {
  const chosen = (own: string[], services: string[], listen = '[::]:7403'): string => {
    const eth0 = ['127.0.0.1', 'fe80::1', ...own].map((address) => {
      const family = address.includes(':') ? 'IPv6' : 'IPv4';
      return { address, family, internal: address === '127.0.0.1' } as never;
    });
    const network = networkOf(listen, { others: ['10.0.0.8:7400'] });
    const taken = takeAdvertised(null, 'advertise', network, () => undefined, services, { eth0 });
    return `${String(taken.advertisedAs)} ${taken.advertise}`;
  };
  const two = ['10.0.0.7', '172.17.0.1'];
  assert.equal(chosen(two, ['10.0.0.99:80', '10.0.0.7:80']), '10.0.0.7 10.0.0.7:7403');
  assert.equal(chosen([...two, 'fd00::7'], ['[fd00::7]:80']), '[fd00::7] [fd00::7]:7403');
  for (const service of [
    '127.0.0.1:80',
    '10.0.0.99:80',
    'web:80',
    'own-address:80',
    '[fd00::7]:80',
  ])
    assert.equal(
      chosen(['10.0.0.7', 'fd00::7'], [service], '0.0.0.0:7403'),
      'own-address 10.0.0.7:7403',
    );
  assert.throws(() => chosen(two, ['127.0.0.1:80']), /advertise: is required: this machine has 2/);
  assert.throws(() => chosen([], ['127.0.0.1:80']), /no address but loopback/);
  assert.throws(() => chosen(['fd00::7'], [], '0.0.0.0:7403'), /advertise: is required/);
});

test('a host that is advertised without a port gets the port on which the member listens', () => {
  assert.equal(advertised('web-1', networkOf('[::]:7403')), 'web-1:7403');
  assert.equal(advertised('[fd00::7]', networkOf('[::]:7403')), '[fd00::7]:7403');
  assert.throws(() => advertised('7400', networkOf('[::]:7403')), /must be host:port/);
  assert.throws(() => advertised('web-1', networkOf('[::]:0')), /must be host:port/);
});

test('the hosts undefined and null are accepted with one warning for each member, and similar hosts with none', () => {
  const counts = { undefined: 1, null: 1, 'null.example': 0, 'dev-null': 0 };
  const takeOwn = (...given: Parameters<typeof takeAdvertised>) =>
    takeAdvertised(...given).advertise;
  for (const take of [takeOwn, takeServiceAddress]) {
    for (const [host, count] of Object.entries(counts)) {
      const texts: string[] = [];
      const collect = (_field: string, text: string): void => void texts.push(text);
      for (const address of [`${host}:1`, `${host}:2`]) {
        assert.equal(take(address, 'address', networkOf('[::]:7400'), collect), address);
      }
      assert.equal(texts.length, count, host);
    }
  }
});
