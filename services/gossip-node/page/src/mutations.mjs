/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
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
  {
    file: 'standing-verdict.ts',
    tests: ['./standing-verdict'],
    edits: [['P9.8', 'all is well above a lease that has ended', 'hasLapsed ?', 'false ?']],
  },
];
