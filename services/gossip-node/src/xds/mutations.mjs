/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-endpoints.ts',
    tests: ['./discovery-service'],
    edits: [
      ['P9.10', 'a node that knows nothing takes the leader away', 'joinedAnswers < 2', 'false'],
    ],
  },
];
