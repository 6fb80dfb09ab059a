/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-endpoints.ts',
    tests: ['./discovery-service'],
    edits: [
      ['P4.5', 'xDS names a leader whose record has expired', "status !== 'current' || ", ''],
    ],
  },
];
