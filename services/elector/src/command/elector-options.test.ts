import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readCommandLine } from '@herald/program';
import { electorCommand } from './elector-command.ts';
import { onceCommand } from './once-command.ts';
import { runCommand } from './run-command.ts';

const required = ['--insecure', '--id', 'a', '--cluster', 'test', '--election', 'payments'];

function parse(argv: readonly string[], env: Readonly<Record<string, string>> = {}) {
  return readCommandLine(electorCommand, argv, env);
}

function problemsOf(argv: readonly string[], env: Readonly<Record<string, string>> = {}): string {
  const outcome = parse(argv, env);
  assert.ok(outcome.kind === 'refused');
  return outcome.problems.map(({ field, message }) => `${field}: ${message}`).join('\n');
}

test('options that are not given have defaults', () => {
  const outcome = parse(required);
  assert.ok(outcome.kind === 'options');
  const { options } = outcome;
  assert.equal(options.ttlMs, 3_000);
  assert.equal(options.surviveOutageMs, 0);
  assert.equal(options.prefix, 'herald');
  assert.deepEqual(options.etcd, ['http://127.0.0.1:2379']);
  assert.equal(options.httpListen, undefined);
  assert.equal(options.check, 'tcp');
  assert.deepEqual(options.elections, [{ name: 'payments' }]);
});

test('each election can have an address of its own', () => {
  const outcome = parse([...required, '--election', 'reports=[::1]:5']);
  assert.ok(outcome.kind === 'options');
  const expected = [{ name: 'payments' }, { name: 'reports', address: '[::1]:5' }];
  assert.deepEqual(outcome.options.elections, expected);
});

test('"herald elector" and "herald run" take --survive-outage or its variable, and "herald once" does not', () => {
  const flag = ['--survive-outage', '30s'];
  const env = { HERALD_SURVIVE_OUTAGE: '30s' };
  for (const outcome of [
    parse([...required, ...flag]),
    parse(required, env),
    readCommandLine(runCommand, [...required, ...flag, '--', 'true'], {}),
    readCommandLine(runCommand, [...required, '--', 'true'], env),
  ]) {
    assert.ok(outcome.kind === 'options');
    assert.equal(outcome.options.surviveOutageMs, 30_000);
  }
  const once = ['nightly', '--insecure', '--schedule', '0 3 * * *'];
  const byFlag = readCommandLine(onceCommand, [...once, ...flag, '--', 'true'], {});
  assert.ok(byFlag.kind === 'refused');
  assert.equal(byFlag.problems[0]?.field, '--survive-outage');
  const byVariable = readCommandLine(onceCommand, [...once, '--', 'true'], env);
  assert.ok(byVariable.kind === 'options');
  assert.ok(!('surviveOutageMs' in byVariable.options));
});

const refused: readonly (readonly [string, readonly string[], RegExp])[] = [
  ['an unknown flag', [...required, '--electoin', 'x'], /--electoin: .* did you mean --election\?/],
  [
    'a port that names nobody',
    ['--insecure', '--election', 'e', '--listen', '127.0.0.1:0'],
    /--id: is required/,
  ],
  ['a missing election', ['--id', 'a', '--cluster', 'test'], /--election: is required/],
  ['a wrong cluster name', [...required, '--cluster', 'no name'], /--cluster: must start with/],
  ['a blank check', [...required, '--check-command', ' '], /--check-command: is not valid/],
  ['a TTL of 0', [...required, '--ttl', '0'], /--ttl: must be at least 1s, got 0/],
  ['a TTL of 2.5 seconds', [...required, '--ttl', '2500ms'], /--ttl: must be whole seconds/],
  ['a TTL without a unit', [...required, '--ttl', '3'], /--ttl: must be a duration/],
  [
    'an outage without a unit',
    [...required, '--survive-outage', '30'],
    /--survive-outage: must be a duration/,
  ],
  [
    'a negative outage',
    [...required, '--survive-outage=-1s'],
    /--survive-outage: must be a duration/,
  ],
  [
    'an outage of over five minutes',
    [...required, '--survive-outage', '300001ms'],
    /--survive-outage: must be at most 5m/,
  ],
  [
    'a bad address of one election',
    [...required, '--election', 'e=x'],
    /--election: must be host:/,
  ],
  [
    'an election with a colon before its address',
    [...required, '--election', 'e:127.0.0.1:8080'],
    /--election: write e=127\.0\.0\.1:8080, got/,
  ],
  [
    'an election with a port alone',
    [...required, '--election', 'e=8080'],
    /--election: write e=127\.0\.0\.1:8080, got/,
  ],
  [
    'an election twice',
    [...required, '--election', 'payments'],
    /--election: must have different names, got payments twice/,
  ],
  ['a bad etcd URL', [...required, '--etcd', 'localhost:2379'], /--etcd: must be a URL/],
  ['a bad prefix', [...required, '--prefix', '/x/'], /--prefix: must be 1 to 256/],
  ['a check of another kind', [...required, '--check', 'udp'], /--check: must be tcp, http:/],
  ['a check without a port', [...required, '--check', 'grpc://a'], /--check: must be tcp, http:/],
  ['bad metadata', [...required, '--metadata', 'zone'], /--metadata: must be key=value/],
  [
    'too much metadata',
    [...required, '--metadata', `a=${'x'.repeat(5_000)}`],
    /--metadata: address and metadata must fit/,
  ],
  [
    'one port for two servers',
    [...required, '--listen', '0.0.0.0:7000', '--http-listen', '0.0.0.0:7000'],
    /--http-listen: must differ from the port of --listen/,
  ],
  [
    'an address that others could not reach',
    [...required, '--join', '10.0.0.1:7400'],
    /--advertise: is required, since others cannot reach this process at 127\.0\.0\.1:7400/,
  ],
];
for (const [what, argv, message] of refused) {
  test(`${what} is refused, with the field`, () => {
    assert.match(problemsOf(argv), message);
  });
}

test('several values in one flag are taken as in the variable', () => {
  const values = { etcd: 'http://a:1,http://b:2', join: '127.0.0.1:1,127.0.0.1:2' };
  const elections = 'a=127.0.0.1:1, b=127.0.0.1:2';
  const common = ['--insecure', '--advertise', '127.0.0.1:7400'];
  const env = { HERALD_ETCD: values.etcd, HERALD_JOIN: values.join, HERALD_ELECTION: elections };
  const flags = ['--etcd', values.etcd, '--join', values.join, '--election', elections];
  const [byFlags, byVariables] = [parse([...common, ...flags]), parse(common, env)];
  assert.ok(byFlags.kind === 'options');
  assert.deepEqual({ ...byVariables, flags: byFlags.flags }, byFlags);
  assert.equal(byFlags.options.elections.length, 2);
});

test('a wildcard address is refused if others are on other machines, and the error names the flag', () => {
  const elsewhere = ['--insecure', '--join', '10.0.0.1:7400', '--advertise', '10.0.0.7:7400'];
  const election = ['--election', 'payments=0.0.0.0:8080'];
  const wanted = /: must be the host:port by which others reach it; .*got "0\.0\.0\.0:8080"$/;
  assert.match(problemsOf([...elsewhere, ...election]), new RegExp(`^--election${wanted.source}`));
  const own = ['--insecure', '--join', '10.0.0.1:7400', '--advertise', '0.0.0.0:8080'];
  assert.match(problemsOf([...own, '--election', 'a']), new RegExp(`^--advertise${wanted.source}`));
  const run = ['--election', 'payments', '--address', '0.0.0.0:8080', '--', 'true'];
  const outcome = readCommandLine(runCommand, [...elsewhere, ...run], {});
  assert.ok(outcome.kind === 'refused');
  assert.equal(outcome.problems[0]?.field, '--address');
});

test('a wildcard address is accepted if all are on this machine, or another address is given', () => {
  assert.equal(parse([...required, '--join', '127.0.0.1:7401']).kind, 'options');
  const elsewhere = ['--join', '10.0.0.1:7400', '--advertise', '10.0.0.7:7400'];
  assert.equal(parse([...required, ...elsewhere]).kind, 'options');
});

test('an invalid environment variable is reported by its name', () => {
  assert.match(
    problemsOf(required, { HERALD_TTL: '0s' }),
    /HERALD_TTL: must be at least 1s, got 0s/,
  );
});
