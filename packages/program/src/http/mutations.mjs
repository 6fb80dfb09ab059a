/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'event-stream.ts',
    tests: ['./event-stream'],
    edits: [
      [
        'P9.4',
        'there are any number of streams',
        'this.#endings.size >= this.#bounds.streamsMax',
        'false',
      ],
    ],
  },
  {
    file: 'operations-server.ts',
    tests: ['./operations-server'],
    edits: [
      [
        'P9.2',
        'a cache may keep an answer',
        "response.setHeader('cache-control', 'no-store');",
        '',
      ],
    ],
  },
];
