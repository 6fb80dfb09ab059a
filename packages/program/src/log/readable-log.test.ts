import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger } from './logger.ts';
import { isReadable, readableLog } from './readable-log.ts';

function sink(isTerminal: boolean) {
  const lines: string[] = [];
  const write = (line: string) => lines.push(line);
  return { isTerminal, lines, write, flush: () => Promise.resolve() };
}

test('lines are readable on a terminal, unless the option says otherwise', () => {
  for (const [format, isTerminal, expected] of [
    ['auto', true, true],
    ['auto', false, false],
    ['json', true, false],
    ['text', false, true],
  ] as const)
    assert.equal(isReadable(format, sink(isTerminal)), expected, format);
});

test('a readable line has time, level, message and fields, and no field can break it', () => {
  const to = sink(false);
  const logger = createLogger({ name: 'herald', level: 'info', destination: readableLog(to) });
  logger.info({ address: '10.0.0.1:7400', epoch: 3n, zone: 'a b\u009b' }, 'ready\nnow');
  logger.error({ err: new TypeError('x is undefined') }, 'failed');
  const [ready = '', failed = ''] = to.lines;
  assert.match(
    ready,
    /^\d\d:\d\d:\d\d\.\d{3} {2}info {3}ready\\nnow {2}address=10\.0\.0\.1:7400 epoch=3 zone="a b\\u009b"\n$/,
  );
  assert.match(failed, /^\S+ {2}error {2}failed\n {4}TypeError: x is undefined\n {3} {4,}at .*/);
});

test('a readable line leaves out readings of the monotonic clock', () => {
  const to = sink(false);
  const logger = createLogger({ name: 'herald', level: 'info', destination: readableLog(to) });
  logger.info({ epoch: 3n, leaderUntilMs: 1683921.066167, monotonicMs: 1681221.5 }, 'started');
  assert.match(to.lines[0] ?? '', /started {2}epoch=3\n$/);
});
