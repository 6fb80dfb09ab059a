/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'certificates.ts',
    tests: ['packages/certs/src/expiries', 'packages/certs/src/key-usages'],
    edits: [
      ['K9', 'a lone member reports a lost usage', ' && hasPeers()', ''],
      ['K9', 'a usage that was never there is lost', '!neverHad.includes(each)', 'true'],
      [
        'P10.9',
        'a short-lived certificate always ends soon',
        'shareOfLife: 1 / 6',
        'shareOfLife: 1',
      ],
      ['P10.9', 'a certificate ends soon two months ahead', 'leftMsMax: 14 *', 'leftMsMax: 140 *'],
    ],
  },
];
