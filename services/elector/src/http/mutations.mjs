/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-route.ts',
    tests: ['./leader-route'],
    edits: [
      [
        'P9.1',
        "an elector's refusal has status 200",
        'sendProblem(reply, 503,',
        'sendProblem(reply, 200,',
      ],
    ],
  },
];
