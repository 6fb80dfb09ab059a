/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-wait.ts',
    tests: ['./leader-channel'],
    edits: [
      ['P5.14', 'the limit ends a call that was sent', 'picked.subchannel !== null', 'false'],
    ],
  },
];
