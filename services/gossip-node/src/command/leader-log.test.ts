import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import type { LeaderRecord } from '@herald/core';
import { createLogger } from '@herald/program/log';
import { encodeRecord } from '@herald/wire';
import { createLeaderLog } from './leader-log.ts';

test('each change of leader is logged once, and renewals and new addresses are not', () => {
  const lines: string[] = [];
  const destination = {
    write: (line: string) => {
      const { epoch, leader, msg } = JSON.parse(line) as Readonly<Record<string, string>>;
      lines.push([msg, leader, epoch].join(' '));
    },
  };
  const log = createLeaderLog(createLogger({ name: 'test', level: 'info', destination }));
  const election = parseElectionName('payments');
  const issuer = parseNodeId('a');
  const apply = (record: LeaderRecord): void => {
    const held = { sealed: encodeRecord(record), appliedAtMs: 0, ageAtApplyMs: 0, hops: 1 };
    log(held, record.version.renewal === 0);
  };
  const lead = (id: string, epoch: bigint, sequence: bigint, renewal: number): void => {
    const version = { lineage: 0, epoch, sequence, renewal };
    const address = `127.0.0.1:${String(sequence)}`;
    const leader = { id: parseNodeId(id), address, metadata: {} };
    apply({ kind: 'leader', election, version, issuer, validityMs: 1_000, leader });
  };
  lead('a', 7n, 7n, 0);
  lead('a', 7n, 7n, 1);
  lead('a', 7n, 8n, 0);
  const version = { lineage: 0, epoch: 7n, sequence: 9n, renewal: 0 };
  apply({ kind: 'vacancy', election, version, issuer });
  lead('b', 10n, 10n, 0);
  assert.deepEqual(lines, ['new leader a 7', 'nobody leads  7', 'new leader b 10']);
});
