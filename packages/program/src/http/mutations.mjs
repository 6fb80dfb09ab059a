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
    file: 'leader-reply.ts',
    tests: ['./leader-reply'],
    edits: [
      ['P9.2', "caches do not learn a record's age", 'String(Math.ceil(ageMs / 1_000))', "'0'"],
    ],
  },
];
