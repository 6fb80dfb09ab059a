/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'peers.ts',
    tests: ['../work/work-refusals'],
    edits: [
      [
        'P5.3',
        'a refusal from another address repeats the work',
        'if (peers.length === 0 || server === undefined) return false;',
        'if (peers.length === 0 || server === undefined) return true;',
      ],
    ],
  },
];
