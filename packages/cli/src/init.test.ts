/** Tests `herald-init` as process 1. A PID namespace stands in for the container. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { childrenOf, needsLinux, runProgram, startProgram } from '@herald/testbed';

const container = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--mount-proc'];
const init = [...container, fileURLToPath(new URL('../bin/herald-init', import.meta.url))];

const skip =
  needsLinux('a PID namespace') ||
  ((await runProgram([...container, 'true'])).exit !== 0 &&
    'NOT RUN, since "unshare" cannot make a PID namespace here');

test('it passes on input and exit code, and reaps orphaned processes', { skip }, async () => {
  // The inner shell ends at once, and process 1 inherits ten processes that end soon after.
  const script = `
    read -r code
    for _ in 1 2 3 4 5 6 7 8 9 10; do (sleep 0.05 &); done
    while ps -e -o comm= | grep -q '^sleep'; do :; done
    echo reaped
    exit "$code"`;
  const words = ['sh', '-c', 'echo 7 | "$@"', 'sh', ...init, 'sh', '-c', script];
  const { exit, stdout, stderr } = await runProgram(words);
  assert.deepEqual([stdout, exit, stderr], ['reaped', 7, '']);
});

test('the command gets the same environment, and no ignored signals', { skip }, async () => {
  const given = [
    'PATH=/usr/bin:/bin',
    'spring.profiles.active=it\'s "$a"  \\\n`b`',
    'IFS=x',
    'a-b=',
  ];
  const shown = await runProgram(['env', '-i', ...given, ...init, 'env']);
  assert.equal(shown.stdout, given.join('\n'));
  const { stdout } = await runProgram([...init, 'grep', 'SigIgn', '/proc/self/status']);
  assert.equal(Number.parseInt(stdout.slice(-1), 16) & 0b110, 0, 'SIGINT and SIGQUIT');
});

test('it forwards signals, and the command may survive one', { skip }, async () => {
  const script = `
    trap 'echo hup' HUP
    trap 'echo term; exit 3' TERM
    echo ready
    while :; do sleep 0.05; done`;
  await using program = startProgram([...init, 'sh', '-c', script]);
  await program.logged('ready');
  // Process 1 of the namespace is the only child of "unshare".
  const [first] = await childrenOf(program.pid);
  assert.ok(first !== undefined);
  process.kill(first.pid, 'SIGHUP');
  await program.logged('hup');
  process.kill(first.pid, 'SIGTERM');
  assert.equal(await program.ended(), 3);
  assert.equal(program.stdout, 'ready\nhup\nterm');
});
