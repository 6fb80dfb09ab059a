import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger, type Logger, type LogLevel } from './logger.ts';

type Line = Record<string, unknown>;

/** A logger, and the lines that it wrote. */
function memoryLogger(level: LogLevel = 'info'): {
  readonly logger: Logger;
  readonly lines: Line[];
} {
  const lines: Line[] = [];
  const destination = {
    write: (line: string) => {
      assert.ok(line.endsWith('\n'));
      lines.push(JSON.parse(line) as Line);
    },
  };
  return { logger: createLogger({ name: 'sample', level, destination }), lines };
}

function logged(fields: object): Line {
  const { logger, lines } = memoryLogger();
  logger.info(fields, 'said');
  assert.equal(lines.length, 1);
  return lines[0] ?? {};
}

test('a line has a word for its level, an ISO time, the name and the pid', () => {
  const line = logged({ epoch: 1 });
  assert.equal(line['level'], 'info');
  assert.equal(line['name'], 'sample');
  assert.equal(line['pid'], process.pid);
  assert.equal(line['msg'], 'said');
  assert.equal(new Date(String(line['time'])).toISOString(), line['time']);
});

test('lines below the level are left out', () => {
  const { logger, lines } = memoryLogger('warn');
  logger.info('no');
  logger.warn('yes');
  assert.deepEqual(
    lines.map((line) => line['msg']),
    ['yes'],
  );
});

test('bigints are exact text at any depth', () => {
  const epoch = 9_007_199_254_740_993n;
  const line = logged({ epoch, version: { epoch, seen: [epoch] } });
  assert.equal(line['epoch'], '9007199254740993');
  assert.deepEqual(line['version'], { epoch: '9007199254740993', seen: ['9007199254740993'] });
  assert.ok(!('err' in line));
});

test('an error keeps its type, its code, and the messages and stacks of its causes', () => {
  const err = Object.assign(new TypeError('outer', { cause: new Error('inner') }), { code: 'E' });
  const { stack, ...rest } = logged({ err })['err'] as Line;
  assert.deepEqual(rest, { type: 'TypeError', message: 'outer: inner', code: 'E' });
  assert.match(String(stack), /logger\.test[^]*caused by: Error: inner/);
});

test('K12: an error loses the credentials in its texts, and its other properties', () => {
  const cause = new Error('no http://app:hunter2@db');
  const request = { headers: { authorization: 'hunter2' } };
  for (const err of [Object.assign(new Error('outer', { cause }), { request }), cause.message]) {
    const line = JSON.stringify(logged({ err }));
    assert.ok(line.includes('http://…@db') && !line.includes('hunter2'), line);
  }
});
