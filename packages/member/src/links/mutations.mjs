/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'record-gate.ts',
    tests: ['./record-gate'],
    edits: [
      [
        'P7.3',
        'a badly signed record leaves its link standing',
        "objection === 'unknown-key'",
        'true',
      ],
      [
        'P7.2',
        'a later renewal passes unchecked',
        'version.renewal < known.renewal',
        'version.renewal !== known.renewal',
      ],
      ['P7.2', 'a copy that names another key passes', 'a.keyId === b.keyId', 'true'],
      [
        'P7.8',
        'a forged batch leaves its link standing',
        'this.#options.batches.verify(message))',
        'this.#options.batches.verify(message) || true)',
      ],
      [
        'P7.2',
        'a copy with another signature passes',
        'Buffer.compare(a.signature, b.signature) === 0',
        'true',
      ],
      [
        'P7.2',
        'other bytes with the signature of a held record pass',
        'Buffer.compare(a.bytes, b.bytes) === 0',
        'true',
      ],
    ],
  },
];
