/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'verdict.ts',
    tests: ['packages/cli/src/status/gate'],
    edits: [
      ['K9', 'the gate ignores shutsGate', 'kindOf(code)?.shutsGate', 'false'],
      ['K9', 'the gate shuts for every warning', 'kindOf(code)?.shutsGate', 'true'],
      ['K9', 'the gate is open before the first pass', 'each.awaitsCheck', 'false'],
    ],
  },
  {
    file: 'verdict.ts',
    tests: ['packages/cli/src/status/unlinkable'],
    edits: [
      ['K9', 'the gate ignores an unlinkable candidate', 'unlinkable !== undefined', 'false'],
    ],
  },
  {
    file: 'election-problems.ts',
    tests: ['./problems'],
    edits: [
      ['K14', "a failed standby counts by the leader's list", ' - failed > 1', ' > 1'],
      ['K14', 'a failed standby counts by its own report', ' && !hasFailedStart', ''],
    ],
  },
  {
    file: 'election-problems.ts',
    tests: ['packages/cli/src/status/unlinkable'],
    edits: [
      [
        'K9',
        'an unlinkable candidate is a standby',
        'candidates - unlinkableCandidates',
        'candidates',
      ],
    ],
  },
];
