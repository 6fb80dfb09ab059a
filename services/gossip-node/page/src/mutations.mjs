/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'electors.ts',
    tests: ['./electors'],
    edits: [
      [
        'P9.8',
        'the page shows no outage for an expired record',
        "status !== 'current'",
        "status === 'vacant'",
      ],
    ],
  },
  {
    file: 'leader-summary.ts',
    tests: ['./leader-summary'],
    edits: [
      [
        'P9.7',
        'the page does not count a lease down',
        'facts.validForMs - sinceUpdateMs',
        'facts.validForMs',
      ],
    ],
  },
];
