/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-log.ts',
    tests: ['./leader-log'],
    edits: [
      ['P3.1', 'a change is logged before it is passed on', 'setImmediate(', 'queueMicrotask('],
    ],
  },
];
