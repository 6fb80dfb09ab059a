/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
const etcdTests = [
  './etcd',
  '../../simulation/rules',
  '../../simulation/leases',
  '../../simulation/calls',
  '../../simulation/electors-scenario',
];

export const lists = [
  {
    file: 'edits.ts',
    tests: ['./edits', './etcd'],
    edits: [
      [
        'P1.5',
        'a creation overwrites a key that is there',
        "isAt(name, 'Create', 0n)",
        "isAt('none', 'Create', 0n)",
      ],
      [
        'P1.5',
        'a key that was changed since is deleted',
        "isAt(name, 'Mod', edit.key.modRevision)], deletion",
        "isAt('none', 'Mod', 0n)], deletion",
      ],
      ['P6.1', 'puts on a lease with many keys are not paced', 'existing + created]', 'existing]'],
    ],
  },
  {
    file: 'edits.ts',
    tests: ['../../simulation/history'],
    edits: [
      [
        'P16.2',
        "a write replaces another elector's entry",
        "when([isAt(name, 'Mod', edit.key.modRevision)], {",
        'when([], {',
      ],
    ],
  },
  {
    file: 'etcd.ts',
    tests: ['./etcd'],
    edits: [
      ['P6.1', 'leases wait behind other calls on one connection', "open('lease')", 'this.#data'],
    ],
  },
  {
    file: 'etcd.ts',
    tests: etcdTests,
    edits: [
      [
        'P1.4',
        'reads are serializable',
        '{ compare: [], success, failure }',
        '{ compare: [], success: success.map((op) => ({ request_range: { ...op.request_range, serializable: true } })), failure }',
      ],
      [
        'P1.5',
        'a value is changed without its condition',
        '[condition], [{ request_put: put }]',
        '[], [{ request_put: put }]',
      ],
      ['P1.9', 'a key is removed without its condition', '[stands(other)]', '[]'],
      [
        'P2.4',
        'keys are created in an etcd with another mark',
        "[isAt(mark.key, 'Mod', mark.modRevision)],\n        toOperations",
        '[],\n        toOperations',
      ],
      [
        'P1.12',
        'an edit that etcd skipped is taken for done',
        '(is ? revision : undefined)',
        'revision',
      ],
      [
        'P2.4',
        'a single key is created in an etcd with another mark',
        "0n), isAt(mark.key, 'Mod', mark.modRevision)]",
        '0n)]',
      ],
      [
        'P2.4',
        'the mark is replaced without its condition',
        "[isAt(key, 'Mod', modRevision)]",
        '[]',
      ],
    ],
  },
  {
    file: 'grpc-channel.ts',
    tests: ['./open-streams'],
    edits: [
      ['P15.3', 'a slow call closes the channels', 'host.resetAllServices = () => undefined;', ''],
    ],
  },
  {
    file: 'hedge.ts',
    tests: ['./hedge'],
    edits: [
      [
        'P15.2',
        'endpoints are dialled in turn after a failure',
        'attempts.forEach(startNext)',
        'startNext()',
      ],
    ],
  },
  {
    file: 'hedge.ts',
    tests: ['../../simulation/steadiness'],
    edits: [
      ['P15.3', 'a pause of the process counts against etcd', 'turnsMin = 4', 'turnsMin = 1'],
    ],
  },
  {
    file: 'lease-calls.ts',
    tests: etcdTests,
    edits: [
      [
        'P1.2',
        'a renewal counts for longer than etcd granted',
        'TTL: Number(TTL) }',
        'TTL: Number(TTL) > 0 ? Number(TTL) + 1 : 0 }',
      ],
      ['P1.2', "a proxy's answer to a renewal is trusted", 'TTL } = isProxy', 'TTL } = false'],
    ],
  },
  {
    file: 'session.ts',
    tests: ['../../simulation/steadiness'],
    edits: [
      ['P15.2', 'a late call goes to no other endpoint', 'isRepeatable ? Infinity : 1', '1'],
      [
        'P15.2',
        'a renewal ignores callTimeoutMs',
        'this.#options.callTimeoutMs ?? Infinity',
        'Infinity',
      ],
      [
        'P15.3',
        'every call to a slow etcd is hedged',
        'this.#latencyMs + pace.hedgeMs',
        'pace.hedgeMs',
      ],
    ],
  },
  {
    file: 'sign-in.ts',
    tests: ['../../simulation/tokens'],
    edits: [
      [
        'P15.5',
        "one member's refusal discards the token",
        'if (!token.isProven && ',
        'this.#token = undefined;\n    if (!token.isProven && ',
      ],
      ['P15.5', 'each connection signs in', 'own === undefined && waitMs > 0', 'false'],
      [
        'P15.5',
        'a sign-in without an answer holds up the others',
        'lateMs = 2_000',
        'lateMs = 5_000',
      ],
      [
        'P15.5',
        'a sign-in that waits for an election in etcd is sent again',
        'lateMs = 2_000',
        'lateMs = 1_000',
      ],
      ['P15.5', 'the first sign-in holds up the others', 'former === undefined ? nowMs : ', ''],
      [
        'P15.6',
        'the other members forget the token',
        'keepAliveMs = 120_000',
        'keepAliveMs = 400_000',
      ],
      ['P15.6', 'each forgotten token costs a sign-in', 'repairMs = 900_000', 'repairMs = 0'],
    ],
  },
];
