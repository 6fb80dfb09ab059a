/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'clock.ts',
    tests: ['../discovery/cost'],
    edits: [
      [
        'P13.3',
        "a client's own pause counts against its node",
        'lateMs < lateAfterMs ||',
        'true ||',
      ],
    ],
  },
];
