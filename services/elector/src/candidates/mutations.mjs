/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'candidate.ts',
    tests: ['./candidate', '../create-elector'],
    edits: [['P1.6', 'clusters share their keys', '`${prefix}/${cluster}`', '`${prefix}/default`']],
  },
  {
    file: 'election-cache.ts',
    tests: [
      './election-cache',
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
    ],
    edits: [
      ['P1.4', 'a missed deletion goes unnoticed', 'this.#known.size !== count', 'false'],
      [
        'P1.6',
        'deeper keys are candidates',
        "this.#elections.get(key.slice(0, key.lastIndexOf('/') + 1))",
        '[...this.#elections].find(([prefix]) => key.startsWith(prefix))?.[1]',
      ],
      ['P1.12', 'a key without a lease is a candidate', 'leaseId !== 0n', 'true'],
    ],
  },
  {
    file: 'own-keys.ts',
    tests: ['./own-keys'],
    edits: [
      [
        'P1.4',
        "a renewal's read takes a re-created key for its own",
        'heads.get(key)?.createRevision !== epoch',
        '!heads.has(key)',
      ],
    ],
  },
  {
    file: 'own-keys.ts',
    tests: ['../../simulation/steadiness'],
    edits: [['P1.4', 'a new key hides a deleted one', 'last.count + created.length', 'last.count']],
  },
];
