import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ElectionFacts, VerdictFacts } from './contract.ts';
import { standingVerdict } from './standing-verdict.ts';

const facts = { validForMs: 2_000 } as ElectionFacts;
const report = { election: 'payments', leaderId: 'a', standbys: [], paused: [] };
const retired = { facts: { ...facts, validForMs: 0 }, report: { ...report, leaderId: undefined } };

function kindAfter(ms: number, kind: VerdictFacts['kind'], ...rows: readonly object[]): string {
  const news = { electionsAtMs: 100, verdict: { kind, headline: '', findings: [] } };
  return standingVerdict(news, rows, 100 + ms).kind;
}

test('P9.8: good news is withdrawn when the lease of a confirmed leader ends, but a problem stays', () => {
  assert.equal(kindAfter(1_999, 'well', { facts, report }), 'well');
  assert.equal(kindAfter(2_000, 'well', { facts, report }), 'unknown');
  assert.equal(kindAfter(2_000, 'problem', { facts, report }), 'problem');
  assert.equal(kindAfter(0, 'warning', { facts, report }, retired), 'warning');
});
