/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'body.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.6',
        'fetch repeats bytes that the caller has changed',
        'body.byteLength).slice()',
        'body.byteLength)',
      ],
    ],
  },
  {
    file: 'leader-body.ts',
    tests: ['./leader-body'],
    edits: [
      ['P5.12', 'a goodbye is cut', 'clock, goodbyeMs,', 'clock, 0,'],
      [
        'P5.12',
        'a stream stays with a replaced leader',
        'endOfLeadership(name, belief, version) ?? ',
        '',
      ],
      [
        'P5.12',
        'a stream stays with a leader whose lease has run out',
        ' ?? expiryOf(followed)',
        '',
      ],
    ],
  },
  {
    file: 'fetch.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.5',
        'a request that was sent counts as not sent',
        'new RequestFailure(lost, error)',
        'new RequestFailure(notSent, error)',
      ],
      [
        'P5.5',
        'a failure behind a redirect hides that the first request ran',
        'throw afterWorkRan(error);',
        'throw error;',
      ],
    ],
  },
  {
    file: 'replay-body.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.5',
        'a stream that fails is sent as complete',
        '      throw error;',
        '      return undefined;',
      ],
    ],
  },
  {
    file: 'request.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.5',
        'every method counts as idempotent',
        'idempotent ?? idempotentMethod.test(verb)',
        'idempotent ?? true',
      ],
      [
        'P5.5',
        'a redirect repeats a POST',
        'if (!becomesGet && !isRepeatable) return undefined;',
        '',
      ],
      [
        'P5.5',
        'credentials follow a redirect to another origin',
        '!isForLeader && !isSameOrigin',
        'false',
      ],
    ],
  },
];
