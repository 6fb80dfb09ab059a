import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { ElectionFacts, ElectionReport } from './contract.ts';
import { leaderSummary } from './leader-summary.ts';

const facts: ElectionFacts = {
  election: 'payments',
  status: 'current',
  sinceMs: 60_000,
  ageMs: 500,
  validForMs: 2_500,
  version: { lineage: 0, epoch: '17', sequence: '17', renewal: 3 },
  leader: { id: 'a', address: '10.0.0.1:8080' },
};

const report = { election: 'payments', leaderId: 'a', standbys: ['b'], paused: [] };

describe('P9: the state of an election', () => {
  const cases = [
    ['a leader leads while its lease lasts', facts, 1_000, false, 'good', 'a'],
    [
      'a lease expires on the page if no update arrives',
      facts,
      2_500,
      false,
      'unknown',
      'No valid leader',
    ],
    [
      'without a connection a leader is shown until its lease expires',
      facts,
      2_499,
      true,
      'good',
      'a',
    ],
    ['after that it is unknown who leads', facts, 2_500, true, 'unknown', 'Unknown who leads'],
    [
      ...([
        'without a connection a vacancy is shown as unknown',
        { ...facts, status: 'vacant' },
      ] as const),
      ...([0, true, 'unknown', 'Unknown who leads'] as const),
    ],
    [
      ...([
        'a vacancy is shown as "Nobody leads"',
        { ...facts, status: 'vacant' },
        0,
        false,
      ] as const),
      ...(['unknown', 'Nobody leads'] as const),
    ],
  ] as const;
  for (const [title, known, sinceUpdateMs, isLost, tone, headline] of cases) {
    it(title, () => {
      const summary = leaderSummary(known, report, sinceUpdateMs, isLost);
      assert.deepEqual([summary.tone, summary.headline], [tone, headline]);
    });
  }

  it('P12: a leader that is handing over is shown as healthy, with the work that it waits for', () => {
    const waitingFor = 'a run of the job';
    const { tone, detail } = leaderSummary(facts, { ...report, waitingFor }, 0, false);
    assert.deepEqual([tone, detail], ['good', 'is handing over, and waits for a run of the job']);
  });

  it('a leader that has not passed its check is not shown as healthy', () => {
    const { tone, detail } = leaderSummary(
      facts,
      { ...report, awaitsCheck: true, severity: 'warning' },
      0,
      false,
    );
    assert.equal(tone, 'warn');
    assert.match(detail, /but has not passed its check$/);
  });

  it('P9.8: a row has the colour of its worst finding, and none before the electors were asked', () => {
    const toneOf = (...given: [ElectionFacts | undefined, ElectionReport | undefined]): string =>
      leaderSummary(...given, 0, false).tone;
    assert.equal(toneOf(facts, { ...report, severity: 'problem' }), 'bad');
    assert.equal(toneOf(undefined, { ...report, severity: 'problem' }), 'bad');
    assert.equal(
      toneOf({ ...facts, status: 'vacant' }, { ...report, severity: 'warning' }),
      'warn',
    );
    assert.equal(toneOf(facts, undefined), 'unknown');
  });

  it('gives no duration if the node has missed the start', () => {
    const late = { ...facts, isSinceKnown: false };
    assert.equal(leaderSummary(late, report, 0, false).detail, 'leads');
    assert.equal(leaderSummary({ ...late, status: 'vacant' }, report, 0, false).detail, '');
  });

  it('states when a lost leader was last heard, not when it was last vouched for', () => {
    const lost = { ...facts, sinceMs: 200, unheardMs: 13_000 };
    const detailOf = (status: ElectionFacts['status']): string =>
      leaderSummary({ ...lost, status }, report, 0, false).detail;
    assert.equal(detailOf('expired'), 'a led; last heard 13 s ago');
    assert.equal(detailOf('vacant'), 'for 200 ms; former leader last heard 13 s ago');
  });

  it('counts down the rest of the lease', () => {
    const { leaseLeft, leaseText, detail } = leaderSummary(facts, report, 1_000, false);
    assert.equal(leaseLeft, 0.5);
    assert.equal(leaseText, 'lease: 1.5 s left');
    assert.equal(detail, 'has led for 1 min 1 s');
  });
});
