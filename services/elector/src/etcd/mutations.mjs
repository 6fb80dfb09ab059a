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
    file: 'watch-alarms.ts',
    tests: ['../../simulation/alarms'],
    edits: [['K9', 'a failed question ends ETCD_FULL', '() => undefined', '() => []']],
  },
  {
    file: 'credential-trial.ts',
    tests: ['./credential-trial'],
    edits: [
      ['P10.10', 'an outage counts as a refusal', 'control === undefined && ', ''],
      [
        'P10.10',
        'refused credentials are never tried again',
        'isAccepted ? undefined : { credentials, againAtMs }',
        '{ credentials, againAtMs: againAtMs + 1e9 }',
      ],
    ],
  },
  {
    file: 'addresses.ts',
    tests: ['./addresses'],
    edits: [
      [
        'P2.4',
        'an etcd at an unconfirmed address may replace the accepted one',
        'if (isConfirmed ||',
        'if (true ||',
      ],
      [
        'P2.4',
        'a restored etcd at a confirmed address is passed over',
        'if (isConfirmed ||',
        'if (false ||',
      ],
      ['P2.4', 'a start dials the address of a name that is gone', ' && this.#isAccepted()', ''],
    ],
  },
  {
    file: 'edits.ts',
    tests: ['./edits', './etcd'],
    edits: [
      [
        'P1.5',
        'a creation overwrites a key that is there',
        "revisionEquals(name, 'Create', 0n)",
        "revisionEquals('none', 'Create', 0n)",
      ],
      [
        'P1.5',
        'a key that was changed since is deleted',
        "revisionEquals(name, 'Mod', edit.key.modRevision)], deletion",
        "revisionEquals('none', 'Mod', 0n)], deletion",
      ],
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
      ['P1.9', 'a key is removed without its condition', '[toCompare(other)]', '[]'],
      [
        'P2.4',
        'keys are created in an etcd with another mark',
        '[toCompare(mark), ...(stamp',
        '[...(stamp',
      ],
      [
        'P1.12',
        'an edit that etcd skipped is taken for done',
        '(is ? revision : undefined)',
        'revision',
      ],
      [
        'P2.4',
        'the mark is replaced without its condition',
        "[revisionEquals(key, 'Mod', modRevision)]",
        '[]',
      ],
    ],
  },
  {
    file: 'lease-calls.ts',
    tests: etcdTests,
    edits: [
      [
        'P1.2',
        'a renewal counts for longer than etcd reports',
        'atMostGranted(Number(TTL),',
        'atMostGranted(Number(TTL) > 0 ? Number(TTL) + 1 : 0,',
      ],
      ['P1.2', "a proxy's answer to a renewal is trusted", 'TTL } = isProxy', 'TTL } = false'],
    ],
  },
  {
    file: 'lease-calls.ts',
    tests: ['../../simulation/impossible-answers'],
    edits: [
      [
        'P1.14',
        'a lease without an end counts as just renewed',
        'left <= granted + excessSecondsMax',
        'true',
      ],
      ['P1.14', 'an extended lease counts as no answer', ' + excessSecondsMax', ''],
      ['P1.14', 'an extended lease counts in full', 'Math.min(left, granted)', 'left'],
      [
        'P1.14',
        "the answer about another elector's lease is trusted",
        'atMostGranted(Number(answer.TTL), grantedTTL, connection)',
        'Number(answer.TTL)',
      ],
    ],
  },
];
