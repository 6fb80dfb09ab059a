/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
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
    tests: ['../link/batches'],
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
    tests: ['../link/batches'],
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
