import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger } from '@herald/program/log';
import { ElectorError } from '../errors.ts';
import { TroubleLog } from './trouble.ts';

test('an etcd outage logs one line for each kind of error, however many retries there are', () => {
  const lines: string[] = [];
  const destination = {
    write: (line: string) => {
      const { code, level, msg } = JSON.parse(line) as Readonly<Record<string, string>>;
      lines.push([level, msg, code].join(' ').trim());
    },
  };
  const logger = createLogger({ name: 'test', level: 'info', destination });
  let nowMs = 0;
  const trouble = new TroubleLog('campaigning', logger, { nowMs: () => nowMs });
  for (let retry = 0; retry < 10; retry++) {
    trouble.report(new ElectorError('ETCD_UNREACHABLE', `refused ${retry}`));
    trouble.report(new ElectorError('ETCD_TIMEOUT', `late ${retry}`));
  }
  assert.equal(trouble.text, 'late 9');
  trouble.clear();
  assert.equal(trouble.text, '');
  // A watch that breaks again and again, while all else works.
  for (let time = 0; time < 10; time++) {
    trouble.report(new ElectorError('ETCD_TIMEOUT', 'late'));
    trouble.clear();
  }
  assert.equal(lines.length, 3, 'that was told just before');
  trouble.report(new ElectorError('ETCD_TIMEOUT', 'late'));
  nowMs += 10_000;
  trouble.report(new ElectorError('ETCD_TIMEOUT', 'late'));
  assert.deepEqual(lines, [
    'warn trouble while campaigning ETCD_UNREACHABLE',
    'warn trouble while campaigning ETCD_TIMEOUT',
    'info no more trouble while campaigning',
    'warn trouble while campaigning ETCD_TIMEOUT',
  ]);
});
