/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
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
  {
    file: 'signed-content.ts',
    tests: ['./trust-set'],
    edits: [
      [
        'P7.1',
        "a signature does not cover the cluster's name",
        'herald.v1.record\\0${cluster}',
        'herald.v1.record\\0',
      ],
    ],
  },
  {
    file: 'signed-content.ts',
    tests: ['./batches'],
    edits: [
      [
        'P7.8',
        "a batch does not cover its records' signatures",
        'append(signature);',
        'append(Buffer.alloc(signature.byteLength));',
      ],
      [
        'P7.8',
        'a batch does not cover the lengths',
        'writeUInt16BE(part.byteLength, at)',
        'writeUInt16BE(0, at)',
      ],
    ],
  },
  {
    file: 'trust-set.ts',
    tests: ['./trust-set'],
    edits: [
      [
        'P7.5',
        'a removed key stays trusted',
        'keysOf(trustedKeys, this.#keys);',
        'new Map([...this.#keys, ...keysOf(trustedKeys)]);',
      ],
    ],
  },
  {
    file: 'trust-set.ts',
    tests: ['./batches'],
    edits: [
      ['P7.8', 'a batch covers records that name another key', 'sealed.keyId !== keyId', 'false'],
      [
        'P7.8',
        'a forged batch lets its records in',
        'const content = this.#content.ofBatch(records);',
        'const content = this.#content.ofBatch(records); for (const each of records) key.signed.add(each);',
      ],
    ],
  },
];
