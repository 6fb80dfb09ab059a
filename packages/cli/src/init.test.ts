/** Tests `herald-init` as process 1. A PID namespace stands in for the container. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { childrenOf, needsLinux, runProgram, startProgram, temporaryFolder } from '@herald/testbed';

const container = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--mount-proc'];
const initPath = fileURLToPath(new URL('../bin/herald-init', import.meta.url));
const init = [...container, initPath];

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

test('a signal does not replace the code of a command that ends at once', { skip }, async () => {
  // On a busy machine, the command can end between the forwarding and the next step of the shell.
  const forward = 'kill -s $signal $command 2>/dev/null';
  const wait = 'while kill -s 0 $command 2>/dev/null; do sleep 0.01; done';
  const source = await readFile(initPath, 'utf8');
  assert.ok(source.includes(forward));
  const delayed = source.replace(forward, () => `${forward}; ${wait}`);
  // The signal is repeated, because process 1 ignores it until it has set its traps.
  const script = `trap 'exit 3' TERM; while :; do kill -s TERM 1; sleep 0.2; done`;
  const { exit } = await runProgram([...container, 'sh', '-c', delayed, 'sh', 'sh', '-c', script]);
  assert.equal(exit, 3);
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

test(
  'it starts the command with an empty PATH, and with the env of uutils 0.8',
  { skip },
  async () => {
    // That `env` ignores a lone -S.
    await using folder = await temporaryFolder('herald-init');
    const standIn = '#!/bin/sh\n[ "$1" = -S ] && shift\nexec /usr/bin/env "$@"\n';
    await writeFile(join(folder.path, 'env'), standIn, { mode: 0o755 });
    for (const path of ['', folder.path]) {
      const words = [...container, 'env', `PATH=${path}`, 'a.b=c  d', initPath];
      const { stderr, stdout } = await runProgram([...words, '/usr/bin/printenv', 'a.b']);
      assert.deepEqual([stdout, stderr], ['c  d', '']);
    }
  },
);

test(
  'with a check command, it hides its arguments, and changes nothing else',
  { skip },
  async () => {
    await using folder = await temporaryFolder('herald-init');
    const herald = join(folder.path, 'herald');
    const script = `#!/bin/sh\ntr '\\0' '\\n' </proc/1/cmdline; printf '[%s]' "$@"; tr '\\0' ' ' </proc/$$/environ; cat`;
    await writeFile(herald, script, { mode: 0o755 });
    const given = ['PATH=/usr/bin:/bin', 'a.b=c'];
    const words = ['elector', '', '--check-command', `pgrep -f 'worker' "$a"\n`];
    const withInput = ['sh', '-c', 'echo input | "$@"', 'sh', 'env', '-i', ...given];
    const { stdout } = await runProgram([...withInput, ...init, herald, ...words]);
    const shown = words.map((word) => `[${word}]`).join('');
    assert.equal(stdout, `/bin/sh\n${initPath}\n${shown}${given.join(' ')} input`);
  },
);
