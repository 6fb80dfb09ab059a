/** `herald run` and `herald once` on a real pseudo-terminal that is closed. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test, type TestContext } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually, heraldProgram, startProgram, temporaryFolder } from '@herald/testbed';
import { RunScene, skip } from '../test-support/run-scene.ts';

/** Runs a shell on a new terminal, and types a line. SIGUSR1 types `fg`, and SIGUSR2 closes the terminal. */
const emulator = `import os, pty, signal, sys
signals = {signal.SIGUSR1, signal.SIGUSR2}
pid, terminal = pty.fork()
if pid == 0: os.execvp(sys.argv[2], sys.argv[2:])
signal.pthread_sigmask(signal.SIG_BLOCK, signals)
os.write(terminal, sys.argv[1].encode() + b'\\n')
while signal.sigwait(signals) == signal.SIGUSR1: os.write(terminal, b'fg\\n')
os.close(terminal)
print('shell ended with', os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;
const worker = `trap 'echo HUP >>notes' HUP; trap 'echo USR2 >>notes' USR2
  trap 'echo TERM >>notes; while [ -e drains ]; do sleep 0.1; done; echo drained >ends; exit 7' TERM
  echo $PPID >pid; echo runs >>notes
  while :; do sleep 0.1; done`;
const bash = ['bash', '--norc', '-i'];
/** Longer than Herald takes to notice a change of its terminal, and to pass a SIGHUP on. */
const noticeMs = 1_500;

describe('a terminal that is closed', { concurrency: 3, skip }, () => {
  let scene: RunScene;
  let count = 0;
  before(async () => {
    scene = await RunScene.start();
  });
  after(() => scene[Symbol.asyncDispose]());

  /** In the line and the shell's arguments, `$RUN` and `$ONCE` start Herald with the worker. */
  async function open(t: TestContext, line: string, shell = bash) {
    const cluster = `terminal${++count}`;
    const { path } = await temporaryFolder('herald-terminal');
    await writeFile(join(path, 'worker'), worker);
    const herald = `${process.execPath} ${heraldProgram()}`;
    const rest = `--insecure --etcd ${scene.etcd.endpoint} --cluster ${cluster} -- sh worker`;
    const env = {
      PATH: process.env['PATH'],
      HOME: path,
      // Only a hand-over frees so long a lease in time.
      HERALD_TTL: '5m',
      RUN: `${herald} run --election a --id a --listen 127.0.0.1:0 ${rest}`,
      ONCE: `${herald} once a --schedule @yearly --now --finish-timeout 0s ${rest}`,
    };
    const terminal = startProgram(['python3', '-uc', emulator, line, ...shell], { cwd: path, env });
    t.after(() => terminal[Symbol.asyncDispose]());
    const read = (name: string): string =>
      existsSync(join(path, name)) ? readFileSync(join(path, name), 'utf8').trim() : '';
    const notes = (): readonly string[] => read('notes').split('\n');
    const noted = (note: string) => eventually(note, () => notes().includes(note));
    await noted('runs');
    const pid = Number(read('pid'));
    const isFree = async (): Promise<boolean> =>
      (await scene.etcd.keys(`herald/${cluster}/a/`)).length === 0;
    t.after(() => {
      if (!notes().includes('TERM')) process.kill(pid, 'SIGTERM');
    });
    const close = async (): Promise<void> => {
      terminal.signal('SIGUSR2');
      await terminal.ended();
    };
    return { close, isFree, noted, notes, path, pid, read, terminal };
  }

  for (const [title, line, shell] of [
    ['"herald run" in the foreground', '$RUN'],
    ['"herald once" in the foreground', '$ONCE'],
    ['a job with only its input on the terminal', '$RUN >log 2>&1'],
    ['a job that gets no SIGHUP', '', ['sh', '-c', 'trap "" HUP; $RUN; :']],
  ] as const) {
    test(`${title} hands over`, async (t) => {
      const { close, isFree, notes } = await open(t, line, shell && [...shell]);
      await close();
      await eventually('the hand-over', isFree);
      assert.deepEqual(notes(), ['runs', 'TERM']);
    });
  }

  test('a SIGTERM after the loss is the first signal, and cuts nothing', async (t) => {
    const { close, noted, path, pid, read } = await open(t, 'touch drains; $RUN');
    await close();
    await noted('TERM');
    await pause(noticeMs);
    process.kill(pid, 'SIGTERM');
    await pause(noticeMs);
    await rm(join(path, 'drains'));
    await eventually('the end of its work', () => read('ends') === 'drained');
  });

  test('a job hands over after "fg"', async (t) => {
    const { close, noted, terminal } = await open(t, '$RUN &');
    terminal.signal('SIGUSR1');
    await pause(noticeMs);
    await close();
    await noted('TERM');
  });

  test("as the session's leader, it ends with the exit code of its command", async (t) => {
    const { close, terminal } = await open(t, '', ['sh', '-c', 'exec $RUN']);
    await close();
    await terminal.logged('shell ended with 7');
  });

  for (const line of [
    '$RUN &',
    'sh -c "$RUN >log & wait"',
    'nohup $RUN',
    'nohup $ONCE &',
    'trap "sleep 2" EXIT; nohup $RUN',
  ]) {
    test(`${line} keeps running, and passes at most a later SIGHUP on`, async (t) => {
      const { close, isFree, noted, notes, pid } = await open(t, line);
      await close();
      await pause(noticeMs);
      process.kill(pid, 'SIGUSR2');
      await noted('USR2');
      assert.deepEqual(notes(), ['runs', 'USR2']);
      assert.equal(await isFree(), false);
      if (line.includes('$ONCE')) return;
      await eventually('a later SIGHUP', () => {
        process.kill(pid, 'SIGHUP');
        return notes().includes('HUP');
      });
    });
  }

  test('while the terminal is open, SIGHUP is passed on and ends nothing', async (t) => {
    const { isFree, noted, pid } = await open(t, '$RUN');
    process.kill(pid, 'SIGHUP');
    await noted('HUP');
    assert.equal(await isFree(), false);
  });
});
