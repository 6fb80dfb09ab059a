/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'belief.ts',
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
    file: 'belief.ts',
    tests: ['../client'],
    edits: [
      ['P4.2', 'a client serves an expired record', 'age >= record.validityMs && ', 'false && '],
    ],
  },
  {
    file: 'belief.ts',
    tests: ['./trusted-keys'],
    edits: [['P7.4', 'a client checks no signature', 'trust?.objectionTo(sealed)', 'undefined']],
  },
  {
    file: 'signs-of-life.ts',
    tests: ['../http/last-answer', '../grpc-native/hand-over'],
    edits: [
      ['P5.8', 'a hand-over aborts a POST', ' || atMs < signs.validUntilMs', ''],
      ['P5.8', 'missed renewals abort a POST', ' || !seesRenewals', ''],
      ['P5.8', 'a POST waits for a silent leader', ' && isAlive ?', ' ?'],
      ['P5.8', 'a late retraction is a sign of life', ' && issuedMs < before.validUntilMs', ''],
      ['P5.8', 'a POST waits for a hung service', 'signs.hasFailedCheck === true || ', ''],
      [
        'P5.11',
        'a stub waits for ever',
        'retractedAtMs + defaults.timeoutMs',
        'retractedAtMs + 1e9',
      ],
    ],
  },
];
