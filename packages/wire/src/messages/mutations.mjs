/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'not-leader.ts',
    tests: ['./not-leader'],
    edits: [
      [
        'P8.3',
        'a record of another election is accepted',
        'known.sealed.record.election !== election',
        'false',
      ],
      ['P8.3', 'a bad name makes the reader throw', ' || thrown instanceof InvalidValueError', ''],
      ['P8.3', 'a refusal of another domain is accepted', ' || errorInfo.domain !== domain', ''],
    ],
  },
  {
    file: 'record-messages.ts',
    tests: ['packages/member/src/links/record-gate'],
    edits: [
      [
        'P7.2',
        'a copy that names another key is decoded as the true record',
        'known.keyId === keyId',
        'true',
      ],
      [
        'P7.2',
        'a copy with another signature is decoded as the true record',
        'Buffer.compare(known.signature, signature) === 0',
        'true',
      ],
    ],
  },
];
