import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseAddress, parseElectionName, parseNodeId } from '@herald/core';
import type { LeaderAnswer, StatusResponse } from '@herald/wire';
import { ElectorReports } from './elector-reports.ts';

test('facts are forgotten with their election, and conditions with their elector', async () => {
  const election = parseElectionName('payments');
  const nodeId = parseNodeId('a');
  const best: LeaderAnswer = {
    status: 'unknown',
    carried: undefined,
    validForMs: 0,
    behind: false,
    ask: [],
    nodeId,
    sentAtMs: 0,
  };
  const times = { leadingForMs: 100, ledForMs: 500 };
  const status: StatusResponse = {
    electorId: nodeId,
    conditions: [{ code: 'NEW', severity: 'info', elections: [], text: '', remedy: '', forMs: 0 }],
    elections: [{ election, state: 'leading', epoch: 7n, best, trouble: '', place: 1, ...times }],
  };
  let held = [election];
  const reports = new ElectorReports(
    { answer: () => best, elections: () => held },
    { status: () => Promise.resolve(status), history: () => assert.fail('nobody asks for it') },
  );
  reports.refresh(0, [parseAddress('127.0.0.1:70')], false);
  await nextTurn();
  assert.equal(reports.conditions[0]?.member, 'a');
  reports.refresh(1, [], false);
  assert.deepEqual(reports.conditions, []);
  assert.notEqual(reports.leadershipOf(election, 7n), undefined);
  held = [];
  reports.refresh(2, [], false);
  assert.equal(reports.leadershipOf(election, 7n), undefined);
});

test('a new leader is asked each second until it has passed its check, and then every 10 s', async () => {
  const election = parseElectionName('payments');
  const own = { election, state: 'leading', epoch: 7n, awaitsCheck: false };
  const record = { kind: 'leader', leader: { electorAddress: '127.0.0.1:70' }, version: own };
  const askedAt: number[] = [];
  let second = 0;
  const status = (): Promise<StatusResponse> => {
    askedAt.push(second);
    return Promise.resolve({ elections: [own] } as never);
  };
  const reports = new ElectorReports(
    { answer: () => ({ carried: { sealed: { record } } }) as never, elections: () => [election] },
    { status, history: () => assert.fail('nobody asks for it') },
  );
  for (; second < 20; second++) {
    own.epoch = second < 3 ? 7n : 8n;
    own.awaitsCheck = second === 3 || second === 4;
    reports.refresh(second * 1_000, [], false);
    await nextTurn();
    assert.equal(reports.leadershipOf(election, own.epoch)?.awaitsCheck, own.awaitsCheck);
  }
  assert.deepEqual(askedAt, [0, 3, 4, 5, 15]);
});
