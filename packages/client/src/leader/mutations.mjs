/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-cache.ts',
    tests: ['./forward-only'],
    edits: [
      [
        'P2.3',
        'a client accepts an older record',
        "if (!isSameChange(sealed.record.version, known)) return 'older';\n      this.#confirmedAtMs = receivedAtMs;\n      return 'same';",
        "if (isSameChange(sealed.record.version, known)) return 'same';",
      ],
    ],
  },
  {
    file: 'leader-cache.ts',
    tests: ['./trusted-keys'],
    edits: [['P7.4', 'a client checks no signature', 'trust?.objectionTo(sealed)', 'undefined']],
  },
];
