/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'access.ts',
    tests: ['./peer-identity'],
    edits: [
      [
        'P10.3',
        'a client may order a step-down',
        'stepDown.path, operators',
        'stepDown.path, peerRoles',
      ],
      [
        'P10.3',
        'a method that is not in the table is for everybody',
        '? peerRoles : operators',
        '? peerRoles : peerRoles',
      ],
    ],
  },
  {
    file: 'credentials.ts',
    tests: ['packages/client/src/options/client-options'],
    edits: [
      [
        'P10.5',
        "the text 'false' turns plain text on",
        "takeBoolean(options.insecure, 'insecure')",
        'options.insecure',
      ],
    ],
  },
  {
    file: 'credentials.ts',
    tests: ['services/elector/src/options/credentials'],
    edits: [
      [
        'P10.5',
        'insecure is accepted beside keys',
        "refuseBeside('insecure', keys === undefined ? given : ['keys', ...given]);",
        '',
      ],
    ],
  },
  {
    file: 'key-files.ts',
    tests: ['integration-tests/src/security/key-folder'],
    edits: [
      [
        'P7.6',
        'an elector signs with a key that it does not trust',
        'trustedIds.includes(keyId)',
        'true',
      ],
    ],
  },
  {
    file: 'peer-identity.ts',
    tests: ['./peer-identity'],
    edits: [
      ['P10.1', 'a certificate has several identities', 'uris.length > 1', 'false'],
      [
        'P10.1',
        'a certificate of another cluster is accepted',
        'identity.cluster !== cluster',
        'false',
      ],
    ],
  },
  {
    file: 'tls-keeper.ts',
    tests: ['integration-tests/src/security/tls-members'],
    edits: [
      ['P10.2', 'a TLS session is resumed', ', secureOptions: constants.SSL_OP_NO_TICKET', ''],
    ],
  },
  {
    file: 'tls-material.ts',
    tests: ['integration-tests/src/security/key-forms'],
    edits: [
      [
        'P10.7',
        'TLS gets the text of the file instead of the checked certificates',
        'cert: textOf(chain), key,',
        'cert: material.cert, key,',
      ],
    ],
  },
];
