/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: '../create-elector.ts',
    tests: ['./etcd-protection'],
    edits: [
      ['P10.11', 'the library accepts a weak etcd', 'checked(() => refuseWeakEtcd(options));', ''],
    ],
  },
];
