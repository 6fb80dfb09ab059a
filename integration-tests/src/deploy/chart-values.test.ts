/**
 * The chart refuses the names, ports and addresses that the programs in its pods refuse. Helm itself is in
 * `chart.slow.test.ts`.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { limits, parseAddress, parseClusterName, parseElectionName } from '@herald/core';
import { durationMs, takeEndpoint } from '@herald/program';
import { deployFolder } from './tools.ts';

/** The part of a JSON schema that the test reads. */
interface Schema {
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly items?: Schema;
  readonly then?: Schema;
  readonly properties?: Readonly<Record<string, Schema>>;
}

let schema: Schema;

before(async () => {
  const path = join(deployFolder, 'helm/herald/values.schema.json');
  schema = JSON.parse(await readFile(path, 'utf8')) as Schema;
});

const longest = 'x'.repeat(limits.nameBytesMax);
const names = [
  ...['payments', '7', 'eu-1.payments_v2', longest, `${longest}x`],
  ...['', 'pay ments', 'zahlungen-münchen', '-a', '.a', 'a/b', 'a\n'],
];
const addresses = [
  ...['10.0.0.1:7400', 'herald-elector.infra:7400', 'a.:1', '[::1]:7400', '[fe80::1%eth0]:7400'],
  ...['a:1', 'a:9', 'a:10', 'a:9999', 'a:10000', 'a:59999', 'a:60000', 'a:65535', 'a:65536'],
  ...['a:0', 'a:99999', '10.0.0.1', 'a:', ':7400', '::1:7400', 'a b:1', '-a:1', 'http://a:1', ''],
];
const urls = [
  ...['http://etcd:2379', 'https://etcd-0.etcd:2379/', 'https://[::1]:2379', 'https://etcd'],
  ...['etcd:2379', 'ftp://etcd', 'http://etcd:2379/v3', 'http://root:secret@etcd:2379', 'http://'],
];

/** Checks that the pattern accepts the same values as the program does. */
function compare(
  pattern: string | undefined,
  values: readonly string[],
  take: (value: string) => unknown,
): void {
  const accepts = new RegExp(pattern ?? '');
  for (const value of values) {
    let isTaken = true;
    try {
      take(value);
    } catch {
      isTaken = false;
    }
    assert.equal(accepts.test(value), isTaken, value);
  }
}

test('names, addresses and etcd endpoints follow the same rules as in the programs', () => {
  const { certificates, electors, etcd, join: joined } = schema.properties ?? {};
  compare(certificates?.then?.properties?.['cluster']?.pattern, names, parseClusterName);
  compare(electors?.then?.properties?.['election']?.pattern, names, parseElectionName);
  compare(electors?.properties?.['election']?.pattern, names, parseElectionName);
  compare(joined?.items?.pattern, addresses, parseAddress);
  compare(etcd?.properties?.['endpoints']?.items?.pattern, urls, (url) => takeEndpoint(url, ''));
  assert.equal(electors?.properties?.['port']?.maximum, 65_535);
});

test('surviveOutage is a duration with its unit, or empty', () => {
  const pattern = schema.properties?.['electors']?.properties?.['surviveOutage']?.pattern;
  const durations = ['30s', '1m30s', '1.5m', '1500ms', '0', '0s', '30', '30 s', '-1s', 's', 'true'];
  compare(pattern, durations, (text) => durationMs({}).parse(text));
  assert.match('', new RegExp(pattern ?? '.'));
});

test('one text may hold several values, as in the environment variable that it becomes', () => {
  const { electors, join: joined } = schema.properties ?? {};
  assert.match('a:1, b:2', new RegExp(joined?.items?.pattern ?? '^$'));
  const election = new RegExp(electors?.properties?.['election']?.pattern ?? '^$');
  for (const given of ['a,b', 'a=10.0.0.7:8080,b']) assert.match(given, election);
  assert.doesNotMatch('a,b c', election);
});
