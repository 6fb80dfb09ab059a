import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { parseAddress, parseNodeId, type NodeId } from '@herald/core';
import { readCommandLine } from './command-line.ts';
import { defineOptions, type Environment, type ParsedOptions } from './command.ts';
import {
  durationMs,
  httpEndpoint,
  keyValues,
  listOf,
  onOff,
  parsedBy,
  text,
  wholeNumber,
} from './option-schemas.ts';

const table = defineOptions({
  nodeId: {
    flag: '--node-id <id>',
    env: 'HERALD_NODE_ID',
    schema: parsedBy(parseNodeId),
    description: 'Stable name of this node',
  },
  ttlMs: {
    flag: '--ttl <duration>',
    env: 'HERALD_TTL',
    schema: durationMs({ minMs: 1_000, maxMs: 60_000 }),
    default: '3s',
    description: 'How long a lease lives without a renewal',
  },
  endpoints: {
    flag: '--etcd-endpoint <url>',
    env: 'HERALD_ETCD_ENDPOINTS',
    schema: listOf(httpEndpoint(), { min: 1, max: 3 }),
    repeatable: true,
    default: ['http://127.0.0.1:2379'],
    description: 'Where etcd answers',
  },
  elections: {
    flag: '--election <name>',
    env: 'HERALD_ELECTIONS',
    schema: listOf(text(), { min: 1 }),
    repeatable: true,
    description: 'Elections to stand in',
  },
  metadata: {
    flag: '--metadata <key=value>',
    env: 'HERALD_METADATA',
    schema: keyValues({ max: 2 }),
    repeatable: true,
    mayHoldCommas: true,
    description: 'Facts for clients',
  },
  password: {
    flag: '--etcd-password <text>',
    env: 'HERALD_ETCD_PASSWORD',
    schema: parsedBy((given) => {
      if (given.length < 8) throw new Error(`must be longer than ${given}`);
      return given;
    }),
    secret: true,
    optional: true,
    description: 'Password for etcd',
  },
  once: {
    flag: '--once',
    env: 'HERALD_ONCE',
    schema: onOff(),
    description: 'End after the demonstration',
  },
  portBase: {
    flag: '--port-base <port>',
    schema: wholeNumber({ min: 1_024, max: 60_000 }),
    optional: true,
    description: 'First port',
  },
});

const required = ['--node-id', 'n1', '--election', 'payments'];

function parse(argv: readonly string[], env: Environment = {}) {
  return readCommandLine({ options: table }, argv, env);
}

function accept(argv: readonly string[], env: Environment = {}): ParsedOptions<typeof table> {
  const outcome = parse([...required, ...argv], env);
  assert.ok(outcome.kind === 'options', JSON.stringify(outcome));
  return outcome.options;
}

/** Returns the problems as the operator reads them. */
function refuse(argv: readonly string[], env: Environment = {}): string[] {
  const outcome = parse(argv, env);
  assert.ok(outcome.kind === 'refused', 'should have been refused');
  return outcome.problems.map(({ field, message }) => `${field}: ${message}`);
}

describe('values', () => {
  test('come from defaults, with the types of the table', () => {
    const options = accept([]);
    // The compiler checks these types: each is the output of its schema.
    const nodeId: NodeId = options.nodeId;
    const portBase: number | undefined = options.portBase;
    const metadata: Readonly<Record<string, string>> = options.metadata;
    const once: boolean = options.once;
    assert.deepEqual(
      { ...options, nodeId, portBase, metadata, once },
      {
        nodeId: 'n1',
        ttlMs: 3_000,
        endpoints: ['http://127.0.0.1:2379'],
        elections: ['payments'],
        metadata: {},
        password: undefined,
        once: false,
        portBase: undefined,
      },
    );
  });

  test('come from the flag before the variable, and from the variable before the default', () => {
    assert.equal(accept([], { HERALD_TTL: '5s' }).ttlMs, 5_000);
    assert.equal(accept(['--ttl', '7s'], { HERALD_TTL: '5s' }).ttlMs, 7_000);
    assert.equal(accept(['--ttl=7s'], { HERALD_TTL: 'nonsense' }).ttlMs, 7_000);
  });

  test('do not come from an empty variable', () => {
    assert.equal(accept([], { HERALD_TTL: '', HERALD_ETCD_ENDPOINTS: '  ' }).ttlMs, 3_000);
  });

  test('come from the last of several flags, unless the option is repeatable', () => {
    assert.equal(accept(['--ttl', '7s', '--ttl', '9s']).ttlMs, 9_000);
    assert.deepEqual(accept(['--election', 'orders']).elections, ['payments', 'orders']);
  });

  test('of a list are separated by commas in the variable, and flags replace the whole list', () => {
    const env = { HERALD_ETCD_ENDPOINTS: 'http://a:1, https://b:2,' };
    assert.deepEqual(accept([], env).endpoints, ['http://a:1', 'https://b:2']);
    assert.deepEqual(accept(['--etcd-endpoint', 'http://c:3'], env).endpoints, ['http://c:3']);
  });

  test('of a list can also be separated by commas in a flag', () => {
    const list = 'http://a:1, https://b:2,';
    assert.deepEqual(accept(['--etcd-endpoint', list, '--etcd-endpoint=http://c:3']).endpoints, [
      ...['http://a:1', 'https://b:2', 'http://c:3'],
    ]);
    assert.deepEqual(refuse([...required, '--etcd-endpoint', 'http://a:1,b:2']), [
      '--etcd-endpoint: must be a URL such as http://127.0.0.1:2379 or https://etcd-1:2379, got b:2',
    ]);
    // Free text may hold a comma of its own.
    const { metadata } = accept(['--metadata', 'note=red, not green', '--metadata', 'zone=a']);
    assert.deepEqual(metadata, { note: 'red, not green', zone: 'a' });
  });

  test('of variables lose the quotes and line ends that files have left around them', () => {
    const metadata = { zone: 'eu-1', tier: 'gold' };
    for (const text of [
      ...['"zone=eu-1,tier=gold"', "'zone=eu-1,tier=gold'", '"zone=eu-1","tier=gold"'],
      ...['\uFEFF"zone=eu-1, tier=gold"\r', 'zone=eu-1,tier=gold'],
    ]) {
      assert.deepEqual(accept([], { HERALD_METADATA: text }).metadata, metadata, text);
    }
    const env = { HERALD_ELECTIONS: '"payments"', HERALD_TTL: "'5s'", HERALD_ONCE: '"true"' };
    const outcome = parse(['--node-id', 'a'], env);
    assert.ok(outcome.kind === 'options');
    const { elections, once, ttlMs } = outcome.options;
    assert.deepEqual(
      { elections, once, ttlMs },
      { elections: ['payments'], once: true, ttlMs: 5_000 },
    );
    assert.equal(accept([], { HERALD_TTL: '""' }).ttlMs, 3_000, 'nothing in quotes is not set');
    const quotes = { HERALD_METADATA: `note="hot" or 'cold'` };
    assert.deepEqual(accept([], quotes).metadata, { note: `"hot" or 'cold'` });
  });

  test('of a switch are set by flag or variable, and turned off by --no-', () => {
    assert.equal(accept(['--once']).once, true);
    assert.equal(accept([], { HERALD_ONCE: 'yes' }).once, true);
    assert.equal(accept(['--no-once'], { HERALD_ONCE: 'true' }).once, false);
    assert.equal(accept(['--no-once', '--once']).once, true);
  });

  test('that are key=value pairs become a record', () => {
    const options = accept(['--metadata', 'zone=a', '--metadata', 'query=a=b']);
    assert.deepEqual(options.metadata, { zone: 'a', query: 'a=b' });
  });
});

describe('problems', () => {
  test('are all reported, each under the name that the user wrote', () => {
    assert.deepEqual(
      refuse(['--ttl', '0s', '--port-base', '80', '--tll=5s'], {
        HERALD_ELECTIONS: 'a',
        HERALD_ONCE: 'maybe',
        HERALD_ETCD_ENDPOINTS: 'http://a:1,b:2',
      }),
      [
        '--tll: is not a known flag; did you mean --ttl?',
        '--node-id: is required; give --node-id <id> or set HERALD_NODE_ID',
        '--ttl: must be at least 1s, got 0s',
        'HERALD_ETCD_ENDPOINTS: must be a URL such as http://127.0.0.1:2379 or https://etcd-1:2379, got b:2',
        'HERALD_ONCE: must be true or false, got maybe',
        '--port-base: must be a whole number from 1024 to 60000, got 80',
      ],
    );
  });

  test('name every way to give a missing value', () => {
    assert.deepEqual(refuse(['--node-id', 'n1']), [
      '--election: is required; give --election <name> or set HERALD_ELECTIONS',
    ]);
  });

  test('contain the rule of the domain, without repeating the value', () => {
    assert.deepEqual(refuse(['--election', 'a', '--node-id', 'a b']), [
      '--node-id: must start with a letter or digit and hold only letters, digits, ".", "_" and "-", got "a b"',
    ]);
  });

  test('report a value that is missing, empty, or followed by the next flag', () => {
    assert.deepEqual(refuse([...required, '--ttl', '--once']), [
      '--ttl: needs a value, as in --ttl <duration>',
    ]);
    assert.deepEqual(refuse([...required, '--ttl']), [
      '--ttl: needs a value, as in --ttl <duration>',
    ]);
    assert.deepEqual(refuse([...required, '--ttl=']), [
      '--ttl: must be a duration such as 500ms, 3s, 1m or 1h, got ""',
    ]);
  });

  test('report unknown flags with the nearest known one, and ignore their values', () => {
    assert.deepEqual(refuse([...required, '--elektion', 'x', '--frobnicate=1', '-q']), [
      '--elektion: is not a known flag; did you mean --election?',
      '--frobnicate: is not a known flag; --help lists the known ones',
      '-q: is not a known flag; --help lists the known ones',
    ]);
    assert.deepEqual(refuse([...required, '-ttl', '5s']), [
      '-ttl: is not a known flag; did you mean --ttl?',
    ]);
  });

  test('name the missing -- if an unknown flag follows the program to run', () => {
    const messagesOf = (operands: string, words: string): string[] => {
      const argv = [...required, ...words.split(' ')];
      const outcome = readCommandLine({ options: table, operands }, argv, {});
      return outcome.kind === 'refused' ? outcome.problems.map(({ message }) => message) : [];
    };
    const [run, once] = ['-- <command…>', '<election> -- <command…>'];
    const missing = 'if it is meant for redis, write -- before redis; otherwise,';
    const list = '--help lists the known ones';
    assert.deepEqual(messagesOf(run, 'redis --bind a'), [`${missing} ${list}`]);
    assert.deepEqual(messagesOf(once, 'nightly redis -q'), [`${missing} ${list}`]);
    assert.deepEqual(messagesOf(run, 'redis --tll 5s'), [`${missing} did you mean --ttl?`]);
    assert.deepEqual(messagesOf(once, 'nightly -q -- redis'), [`is not a known flag; ${list}`]);
    assert.deepEqual(messagesOf('<file…>', 'a.pem -q'), [`is not a known flag; ${list}`]);
    assert.deepEqual(messagesOf(run, 'redis --ttl 5s'), []);
  });

  test('report a value for a negated switch without suggesting only its opposite', () => {
    assert.deepEqual(refuse([...required, '--no-once=true']), [
      '--no-once: is a switch and takes no value; write --once or --no-once',
    ]);
  });

  test('report words that no option takes, and values for switches', () => {
    assert.deepEqual(refuse([...required, 'now', '--once=true', '--', 'x y']), [
      '--once: is a switch and takes no value; write --once or --no-once',
      'now: is not expected here; options start with --',
      '"x y": is not expected here; options start with --',
    ]);
  });

  test('report which element of a list is wrong, too many elements, and duplicate keys', () => {
    const endpoints = ['1', '2', '3', '4'].flatMap((n) => ['--etcd-endpoint', `http://a:${n}`]);
    assert.deepEqual(refuse([...required, ...endpoints]), [
      '--etcd-endpoint: must be given at most 3 times',
    ]);
    assert.deepEqual(refuse([...required, '--metadata', 'a=1', '--metadata', 'a=2']), [
      '--metadata: names the key "a" a second time, got a=2',
    ]);
    assert.deepEqual(refuse([...required, '--metadata', 'zone']), [
      '--metadata: must be key=value, got zone',
    ]);
  });

  test("show a value that the core's parsers reject once, or not at all if it is a secret", () => {
    for (const [schema, given] of [
      [wholeNumber(), 'hunter"2'],
      [parsedBy(parseNodeId), 'hunter"2'],
      [parsedBy(parseAddress), 'hunter"2'],
      [parsedBy(parseAddress), 'hunter:99999'],
    ] as const) {
      for (const secret of [false, true]) {
        const value = { flag: '--value <text>', schema, secret, description: 'Any value' } as const;
        const outcome = readCommandLine({ options: { value } }, ['--value', given], {});
        assert.ok(outcome.kind === 'refused');
        const message = outcome.problems[0]?.message ?? '';
        assert.match(message, /^must /);
        assert.equal(message.split('hunter').length - 1, secret ? 0 : 1, message);
      }
    }
  });

  test('never repeat a secret, nor a password in a URL', () => {
    assert.deepEqual(refuse(required, { HERALD_ETCD_PASSWORD: 'hunter2' }), [
      'HERALD_ETCD_PASSWORD: is not valid',
    ]);
    assert.deepEqual(refuse([...required, '--etcd-passwort=hunter2']), [
      '--etcd-passwort: is not a known flag; did you mean --etcd-password?',
    ]);
    assert.deepEqual(refuse([...required, '--etcd-endpoint', 'http://root:hunter2@etcd:1']), [
      '--etcd-endpoint: must not hold a user name or password, got http://…@etcd:1',
    ]);
  });

  test('shorten and quote long and strange values', () => {
    const [line = ''] = refuse([...required, '--ttl', `\u0007${'x'.repeat(1_000)}`]);
    assert.ok(line.includes('got "\\u0007xxx'), line);
    assert.ok(line.length < 200, line);
  });

  test('report a default that breaks its own rule as such', () => {
    const nodeId = {
      flag: '--node-id <id>',
      schema: parsedBy(parseNodeId),
      default: '?',
      description: '',
    } as const;
    const outcome = readCommandLine({ options: { nodeId } }, [], {});
    assert.ok(outcome.kind === 'refused');
    assert.match(outcome.problems[0]?.message ?? '', /^must start .* got "\?" \(the default\)$/);
  });

  test('between options are reported only if each option is valid', () => {
    const command = {
      options: defineOptions({
        low: { flag: '--low <n>', schema: wholeNumber(), default: '1', description: '' },
        high: { flag: '--high <n>', schema: wholeNumber(), default: '2', description: '' },
      }),
      check: ({ low, high }: { readonly low: number; readonly high: number }) =>
        low <= high ? [] : [{ field: '--low', message: `must be at most --high, got ${low}` }],
    };
    const read = (...argv: string[]) => readCommandLine(command, argv, {});
    const refused = read('--low', '3');
    assert.ok(refused.kind === 'refused');
    assert.deepEqual(refused.problems, [
      { field: '--low', message: 'must be at most --high, got 3' },
    ]);
    assert.equal(read('--low', '2').kind, 'options');
    const other = read('--low', '3', '--high', 'x');
    assert.ok(other.kind === 'refused');
    assert.deepEqual(
      other.problems.map(({ field }) => field),
      ['--high'],
    );
  });
});

test('do not include misspelt variables, which are warnings, nor those of other commands', () => {
  const outcome = parse(required, { HERALD_TLL: '1', HERALD_ELSEWHERE: '1', PATH: '/' });
  assert.ok(outcome.kind === 'options');
  assert.deepEqual(outcome.warnings, ['HERALD_TLL is ignored; did you mean HERALD_TTL?']);
});

test('do not matter with --help', () => {
  for (const flag of ['--help', '-h']) assert.equal(parse(['--ttl', 'x', flag]).kind, 'help');
});

test('do not include operands if the command has some', () => {
  const outcome = readCommandLine({ options: {}, operands: '<file…>' }, ['a', '--', '--b'], {});
  assert.ok(outcome.kind === 'options');
  assert.deepEqual(outcome.operands, ['a', '--b']);
});
