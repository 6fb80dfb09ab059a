/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: '../create-elector.ts',
    tests: ['./etcd-protection'],
    edits: [
      ['P10.11', 'the library accepts a weak etcd', 'checked(() => refuseWeakEtcd(options));', ''],
    ],
  },
  {
    file: 'credentials.ts',
    tests: ['./credentials', '../command/conditions'],
    edits: [
      [
        'K12',
        'the error of etcd.tls is public',
        '{ text, fullText, topic: fullText }',
        '{ text: fullText }',
      ],
      [
        'K12',
        'the error of etcd.user is public',
        "'ETCD_REFUSED', text, fullText",
        "'ETCD_REFUSED', fullText, fullText",
      ],
    ],
  },
];
