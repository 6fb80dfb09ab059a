/** Bad command lines, help, version and completion. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exitCodes } from '@herald/program';
import { ask, cluster, run } from './test-support/memory-cluster.ts';

test('bad command lines end with 2, and name what is wrong', async () => {
  const c = cluster();
  for (const [argv, expected] of [
    [['step-down'], /--election: is required/],
    [
      ['step-down', 'orders', ...ask],
      /orders: is not expected here; the election is already given as payments/,
    ],
    [
      ['leader', 'payments', '--verify', 'true'],
      /true: is not expected here; the election is already given as payments/,
    ],
    [['status', '--insecure', 'false'], /false: is not expected here/],
    [['leader', 'two words'], /--election.*must start with a letter or digit/],
    [['help', 'leadr'], /leadr is not a command; did you mean leader\?/],
    [['leader', '--join', 'nonsense', '--election', 'payments'], /--join.*must be host:port/],
    [['leader', ...ask, '--timeout', '5'], /--timeout.*must be a duration such as 500ms/],
    [['leader', ...ask, '--verfy'], /--verfy: is not a known flag; did you mean --verify\?/],
    [['leader', ...ask, '--min-epoch', '-1'], /--min-epoch.*must be a whole number/],
    [['leadr', ...ask], /leadr is not a command; did you mean leader\?/],
    [['lineage', 'rise'], /"lineage rise" is not a command; did you mean lineage raise\?/],
    [['lineage', 'raise', '--elector', 'a:1', '--at-least', '-1'], /--at-least.*whole number/],
    [
      ['leader', '--join', 'a:1', '--election', 'two words'],
      /--election.*must start with a letter or digit/,
    ],
  ] as const) {
    const { code, stderr, stdout } = await run(c, argv);
    assert.equal(code, exitCodes.badConfiguration, argv.join(' '));
    assert.equal(stdout, '');
    assert.match(stderr, expected);
  }
  assert.equal(c.network.questions.length, 0);
});

test('help and version go to standard output and end with 0', async () => {
  const c = cluster();
  const help = await run(c, ['--help']);
  assert.equal(help.code, 0);
  for (const command of [
    'leader',
    'watch',
    'members',
    'convergence',
    'trace',
    'status',
    'top',
    'doctor',
    'links',
    'step-down',
    'pause',
    'resume',
    'elector',
    'node',
  ]) {
    assert.match(help.stdout, new RegExp(`^  ${command} `, 'm'));
    assert.equal((await run(c, [command, '--help'])).code, 0);
  }
  assert.match(help.stdout, /Exit status:/);
  const version = await run(c, ['--version']);
  assert.match(version.stdout, /^herald \d+\.\d+\.\d+\n$/);
  assert.deepEqual(await run(c, ['version']), version);
  assert.deepEqual(await run(c, ['help']), help);
  for (const words of [['status'], ['keys'], ['keys', 'new']]) {
    assert.deepEqual(await run(c, ['help', ...words]), await run(c, [...words, '--help']));
  }
  assert.match((await run(c, ['help', 'run', '--', 'true'])).stdout, /^Usage: herald run /);
  assert.deepEqual(help.stdout.match(/^[\w ]+:$/gm), [
    'Run:',
    'Inspect:',
    'Control:',
    'Keys and setup:',
    'Exit status:',
  ]);
  const bare = await run(c, []);
  assert.equal(bare.code, exitCodes.badConfiguration);
  assert.match(bare.stderr, /Usage: herald/);
});

test('completion: the script for each shell lists the commands and their flags', async () => {
  for (const shell of ['bash', 'zsh', 'fish']) {
    const { code, stdout } = await run(cluster(), ['completion', shell]);
    assert.equal(code, exitCodes.ok);
    assert.match(stdout, /'.*\blinks convergence trace\b.*'/);
    assert.match(stdout, /'trace'.*--election|from trace' -l election/);
  }
});
