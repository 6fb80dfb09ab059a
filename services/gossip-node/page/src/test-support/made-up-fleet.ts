/** A simulated fleet for tests, and for `npm run dev --workspace @herald/page`. */
import type {
  Census,
  CensusEntry,
  ElectionFacts,
  ElectionReport,
  VerdictFacts,
  MemberSummary,
  PastEvent,
} from '../contract.ts';

interface MadeUpFleet {
  readonly elections: readonly ElectionFacts[];
  readonly verdict: VerdictFacts;
  readonly reports: readonly ElectionReport[];
  readonly members: readonly MemberSummary[];
  readonly timeline: readonly PastEvent[];
  readonly census: Census;
}

/** Each member passes the news on to three others. Every 40th member is unreachable. */
export function madeUpFleet(size: number, epoch = 17, zones = ['a', 'b', 'c']): MadeUpFleet {
  const version = { lineage: 0, epoch: String(epoch), sequence: String(epoch), renewal: 0 };
  const idOf = (index: number): string =>
    index < 3 ? `elector-${index + 1}` : `node-${index - 2}`;
  const isGone = (index: number): boolean => index % 40 === 39;
  const members = Array.from({ length: size }, (_, index): MemberSummary => ({
    id: idOf(index),
    role: index < 3 ? 'elector' : 'node',
    ...(zones.length > 0 && { zone: zones[index % zones.length] ?? '' }),
    address: `10.0.${index >> 8}.${index % 256}:7410`,
    standing: isGone(index) ? 'unreachable' : index % 50 === 30 ? 'suspected' : 'up',
    linked: index % 7 === 1,
  }));
  const entries: CensusEntry[] = [];
  for (let index = 0; index < size; index++) {
    if (isGone(index)) continue;
    const parent = entries[Math.floor((entries.length - 1) / 3)];
    const entry = { nodeId: idOf(index), version };
    const tookMs = 1.5 + ((index * 7919) % 100) / 40;
    entries.push(
      parent === undefined
        ? { ...entry, hops: 0, ageMs: 0 }
        : {
            ...entry,
            hops: parent.hops + 1,
            ageMs: parent.ageMs + tookMs,
            parent: parent.nodeId,
          },
    );
  }
  const at = (secondsAgo: number): string =>
    new Date(Date.UTC(2026, 0, 1, 12) - secondsAgo * 1_000).toISOString();
  const nowMs = Date.now();
  const payments = { election: 'payments', epoch: version.epoch };
  return {
    members,
    verdict: {
      kind: 'problem',
      headline: 'What is wrong:',
      findings: [{ severity: 'problem', text: 'nobody leads nightly', remedy: 'wait' }],
    },
    reports: [
      { election: 'payments', leaderId: 'elector-1', standbys: ['elector-3'], paused: [] },
      {
        election: 'nightly',
        severity: 'problem',
        standbys: [],
        paused: [],
        job: {
          nextDueMs: nowMs + 40_000_000,
          isOverdue: false,
          last: { begunMs: nowMs - 46_400_000, electorId: 'elector-2', result: 'ok' },
        },
      },
    ],
    census: { election: 'payments', newest: version, entries },
    elections: [
      {
        election: 'payments',
        status: 'current',
        version,
        sinceMs: 134_000,
        leader: { id: 'elector-1', address: '10.0.0.0:8080' },
        ageMs: 300,
        validForMs: 2_700,
      },
      {
        election: 'nightly',
        status: 'vacant',
        version,
        sinceMs: 4_200,
        ageMs: 4_200,
        validForMs: 0,
      },
    ],
    timeline: [
      { ...payments, at: at(400), kind: 'leader', leaderId: 'elector-2', epoch: '12' },
      { at: at(140), kind: 'unreachable', members: ['elector-2'], count: 1 },
      {
        ...payments,
        at: at(134),
        kind: 'leader',
        leaderId: 'elector-1',
        cause: 'elector-2 cannot be reached',
      },
      { at: at(30), kind: 'unreachable', members: ['node-37', 'node-77'], count: 12 },
    ],
  };
}
