/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-route.ts',
    tests: ['./leader-route'],
    edits: [
      [
        'P9.1',
        "an elector's refusal has status 200",
        "503, 'not-leading', detail, { election, state, ...known }",
        "200, 'not-leading', detail, { election, state, ...known }",
      ],
      ['P9.9', 'a proxy gets 200 at once', 'isReady?.(leadership) === false', 'false'],
      ['P9.9', 'a starting program gets 503', "'herald-if-ready' in request.headers", 'true'],
    ],
  },
  {
    file: 'leader-route.ts',
    tests: ['../hand-over/signals'],
    edits: [['P12.3', "a proxy's check causes a wait", '!isProxy && ', '']],
  },
];
