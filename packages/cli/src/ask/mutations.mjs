/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'asking.ts',
    tests: ['./targets'],
    edits: [
      [
        'K4',
        'a command also tries the local members',
        'named.length > 0 ? named :',
        'named.length > 0 ? [...named, ...usualMembers] :',
      ],
      [
        'K4',
        'a variable overrides the target of --join',
        "!hasFlag(argv, '--join') || hasFlag(argv, otherFlag)",
        'true',
      ],
    ],
  },
  {
    file: 'route.ts',
    tests: ['./targets'],
    edits: [
      [
        'K3',
        "an order reaches another cluster's elector with the same id",
        'id === electorId && isSameCluster',
        'id === electorId',
      ],
    ],
  },
  {
    file: 'route.ts',
    tests: ['./targets', './elector'],
    edits: [
      [
        'K3',
        'an order reaches another elector at the same address',
        'id === electorId && isSameCluster',
        'isSameCluster',
      ],
    ],
  },
  {
    file: 'stored.ts',
    tests: ['./targets'],
    edits: [
      [
        'P11.6',
        'an order to run goes to the next elector after a lost answer',
        'if (error instanceof ProcessError) throw error;',
        '',
      ],
    ],
  },
  {
    file: 'asking.ts',
    tests: ['./reach'],
    edits: [['K3', 'a command drops pinnedTo', 'tls, pinnedTo })', 'tls })']],
  },
];
