/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'push-queue.ts',
    tests: ['./batches'],
    edits: [
      ['P7.8', 'a batch that is too large is sent', 'sealed || !fitsOneMessage(bytes)', 'sealed'],
      [
        'P7.8',
        'a batch is sent with a newer record in it',
        'push?.sealed !== sealed',
        'push === undefined',
      ],
    ],
  },
  {
    file: 'batches.ts',
    tests: ['./batches'],
    edits: [
      [
        'P7.8',
        'the root signs records that it has not verified',
        'if (trust.objectionTo(sealed) !== undefined) continue;',
        '',
      ],
      [
        'P7.8',
        'a batch that does not hold is passed on',
        'if (objection === undefined) this',
        'this',
      ],
      [
        'P7.8',
        'a member signs unverified records of others as its own',
        'this.#own.has(sealed) && ',
        '',
      ],
    ],
  },
];
