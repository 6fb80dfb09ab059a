/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'followed-election.ts',
    tests: ['./leader/trusted-keys'],
    edits: [['P2.6', 'a client keeps the record of a removed key', 'cache.recheckTrust();', '']],
  },
];
