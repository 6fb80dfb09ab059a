import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { eventually } from '../eventually.ts';
import { needsLinux } from '../platform.ts';
import { childrenOf } from './processes.ts';
import { gateScript, startProgram } from './program.ts';

describe('a program', () => {
  it('has the pid, arguments, output and exit code of the command itself', async () => {
    const script = 'echo $$ "$1"; echo problem >&2; exit 7';
    const program = startProgram(['sh', '-c', script, 'sh', 'two  words']);
    assert.equal(await program.ended(), 7);
    assert.equal(program.stdout, `${program.pid} two  words`);
    assert.equal(program.stderr, 'problem');
    assert.equal(program.exit, 7);
    assert.equal(program.signal('SIGTERM'), false);
  });

  it('never starts when its owner died before it opened the gate', async () => {
    const gate = spawn('sh', ['-c', gateScript, 'gate', 'echo', 'started'], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    let output = '';
    gate.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    gate.stdin.end();
    await once(gate, 'close');
    assert.equal(output, '');
    assert.notEqual(gate.exitCode, 0);
  });

  it('can be awaited by a log message, and a truncated line does not count as one', async () => {
    const log = `echo '{"msg":"ready","port":1}' >&2; echo '{"msg":"ready","port":2}'; echo '{"msg'; echo over`;
    await using program = startProgram(['sh', '-c', log]);
    assert.deepEqual(await program.logged('ready', ({ port }) => port === 2), {
      msg: 'ready',
      port: 2,
    });
    await program.logged('over');
    await assert.rejects(program.logged('more'), { code: 'failed', message: /exit code 0\nover/ });
  });

  it('is killed after the grace period if it ignores the signal', async () => {
    const script = 'trap "" TERM; echo ready; while :; do sleep 0.1; done';
    await using stubborn = startProgram(['sh', '-c', script]);
    await stubborn.logged('ready');
    assert.equal(await stubborn.stop({ graceMs: 50 }), 'SIGKILL');
  });

  it('has stopped when pause returns', { skip: needsLinux('/proc') }, async () => {
    await using paused = startProgram(['sh', '-c', 'echo ready; exec sleep 1000']);
    await paused.logged('ready');
    for (let count = 0; count < 50; count++) {
      paused.pause();
      assert.match(readFileSync(`/proc/${paused.pid}/stat`, 'utf8'), /\) T /);
      paused.resume();
    }
  });

  it('ends on SIGTERM even while it is paused', async () => {
    await using paused = startProgram(['sleep', '1000']);
    paused.pause();
    assert.equal(await paused.stop(), 'SIGTERM');
  });

  it('receives a signal without its children, but is killed together with them', async () => {
    const script = 'trap "echo asked" TERM; sleep 1000 & echo ready; while :; do wait; done';
    await using parent = startProgram(['sh', '-c', script]);
    await parent.logged('ready');
    const [child] = await childrenOf(parent.pid);
    parent.signal('SIGTERM');
    await parent.logged('asked');
    assert.deepEqual(await childrenOf(parent.pid), [child]);
    // The child shares the output pipe, which closes only when the child has ended too.
    assert.equal(await parent.kill(), 'SIGKILL');
  });

  it('reports a command that cannot be run', async () => {
    const program = startProgram(['/no/such/command']);
    const exit = await program.ended();
    assert.ok(exit === 127 || exit === 126);
    assert.match(program.stderr, /no\/such\/command/);
  });

  it('exchanges messages with a Node program', async () => {
    const received: unknown[] = [];
    const script = "process.on('message', (m) => process.send({ echo: m }))";
    await using program = startProgram([process.execPath, '--eval', script], {
      onMessage: (message) => received.push(message),
    });
    program.send({ hello: 1 });
    await eventually('the echo', () => received.length > 0);
    assert.deepEqual(received, [{ echo: { hello: 1 } }]);
  });
});
