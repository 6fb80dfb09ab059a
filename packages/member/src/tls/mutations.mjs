/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'gatekeeper.ts',
    tests: ['integration-tests/src/security/tls-members'],
    edits: [
      ['P10.2', 'a certificate of an unknown CA is admitted', '!socket.authorized', 'false'],
      [
        'P10.3',
        'the table of roles is not applied',
        'if (refusal === undefined) return unchanged(call);',
        'if (true) return unchanged(call);',
      ],
    ],
  },
  {
    file: 'handshakes.ts',
    tests: ['integration-tests/src/security/tls-members'],
    edits: [
      [
        'P10.6',
        'a server keeps its old certificate',
        'handshakes.setSecureContext(gate.tls.serverContext());',
        '',
      ],
    ],
  },
];
