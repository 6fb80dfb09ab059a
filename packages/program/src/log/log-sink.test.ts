import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, constants, openSync, readFileSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, temporaryFolder } from '@herald/testbed';
import { processLimits } from '../limits.ts';
import { openLogDestination, type LogDestination } from './log-sink.ts';

/** The lines of a log after `use` wrote to it and it was drained. A flush would give up after its time limit. */
async function logged(use: (log: LogDestination) => void | Promise<void>): Promise<string[]> {
  const { path: directory } = await temporaryFolder('herald-log');
  const path = join(directory, 'log');
  const descriptor = openSync(path, 'w');
  try {
    const log = openLogDestination(descriptor);
    await use(log);
    await log.drained();
    return readFileSync(path, 'utf8').split('\n').slice(0, -1);
  } finally {
    closeSync(descriptor);
  }
}

test('lines are written in order, across flushes', async () => {
  const lines = await logged(async (log) => {
    for (let index = 0; index < 500; index++) log.write(`${index}\n`);
    await log.flush();
    for (let index = 500; index < 1_000; index++) log.write(`${index}\n`);
  });
  assert.deepEqual(
    lines,
    Array.from({ length: 1_000 }, (_, index) => String(index)),
  );
});

test('lines beyond the bound are dropped and counted', async () => {
  const line = `${'é'.repeat(999)}\n`;
  const bytes = Buffer.byteLength(line);
  const kept = Math.floor(processLimits.logBufferBytesMax / bytes);
  const lines = await logged((log) => {
    for (let count = 0; count < kept + 7; count++) log.write(line);
  });
  assert.equal(lines.length, kept + 1);
  const report = JSON.parse(lines.at(-1) ?? '') as Record<string, unknown>;
  assert.equal(report['droppedLines'], 7);
  assert.equal(report['level'], 'warn');
});

test('a log that cannot be written throws no error', async () => {
  const { path: directory } = await temporaryFolder('herald-log');
  const path = join(directory, 'log');
  const descriptor = openSync(path, 'w');
  closeSync(descriptor);
  const readOnly = openSync(path, 'r');
  try {
    const log = openLogDestination(readOnly);
    log.write('lost\n');
    await log.flush();
    log.write('lost too\n');
    await log.flush();
    assert.equal(readFileSync(path, 'utf8'), '');
  } finally {
    closeSync(readOnly);
  }
});

test('after failed writes have filled its buffer, the log resumes, and reports how many lines were dropped', async (t) => {
  const { path: directory } = await temporaryFolder('herald-log');
  const path = join(directory, 'pipe');
  execFileSync('mkfifo', [path]);
  const openReader = () => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  let reader = openReader();
  const writer = openSync(path, constants.O_WRONLY | constants.O_NONBLOCK);
  t.after(() => {
    for (const descriptor of [reader, writer]) closeSync(descriptor);
  });
  const take = (bytesMax: number): string => {
    const buffer = Buffer.alloc(bytesMax);
    try {
      return buffer.toString('utf8', 0, readSync(reader, buffer));
    } catch (error) {
      assert.equal((error as NodeJS.ErrnoException).code, 'EAGAIN');
      return '';
    }
  };
  const log = openLogDestination(writer);
  closeSync(reader);
  const line = `${'x'.repeat(1_023)}\n`;
  const kept = processLimits.logBufferBytesMax / line.length;
  for (let count = 0; count < kept + 2; count++) log.write(line);
  await log.drained();

  reader = openReader();
  log.write('dropped too\n');
  let text = '';
  await eventually('the report', () => (text += take(2 ** 20)).endsWith('}\n'));
  assert.ok(text.startsWith(line.repeat(kept)));
  assert.match(text.slice(kept * line.length), /^\{"level":"warn",.*"droppedLines":3,/);
});
