/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'grpc-errors.ts',
    tests: ['integration-tests/src/wiring/client'],
    edits: [
      [
        'P13.5',
        'wiring: the real transport drops a push-back',
        'retryAfterMs: retryAfterMs(thrown),',
        '',
      ],
    ],
  },
  {
    file: 'grpc-transport.ts',
    tests: ['integration-tests/src/wiring/client'],
    edits: [
      ['P13.2', 'wiring: the real transport ignores keepOnly', 'nodes.keepOnly(endpoints);', ''],
    ],
  },
  {
    file: 'pinned-channel.ts',
    tests: ['packages/cli/src/ask/reach'],
    edits: [['K3', 'an order dials a balancer again', 'channel.close();', 'return;']],
  },
];
