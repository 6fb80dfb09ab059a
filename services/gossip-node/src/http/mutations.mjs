/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-routes.ts',
    tests: ['./http'],
    edits: [
      [
        'P9.1',
        'an expired record gets status 200',
        "known.status !== 'current'",
        "known.status === 'vacant'",
      ],
    ],
  },
  {
    file: 'watch-route.ts',
    tests: ['./http'],
    edits: [
      [
        'P9.3',
        'a watch goes back behind its Last-Event-ID',
        'seen !== undefined && isNewer(seen, version)',
        'false',
      ],
    ],
  },
];
