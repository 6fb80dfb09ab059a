/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'mismatches.ts',
    tests: ['./mismatches'],
    edits: [['K9', 'keys are a mismatch for a member with keys', '!this.isInsecure || ', '']],
  },
  {
    file: 'record-gate.ts',
    tests: ['./record-gate'],
    edits: [
      [
        'P7.3',
        'a badly signed record leaves its link standing',
        "objection === 'unknown-key'",
        'true',
      ],
      [
        'P7.2',
        'a later renewal passes unchecked',
        'version.renewal < known.renewal',
        'version.renewal !== known.renewal',
      ],
      ['P7.2', 'a copy that names another key passes', 'a.keyId === b.keyId', 'true'],
      [
        'P7.8',
        'a forged batch leaves its link standing',
        'this.#options.batches.verify(message))',
        'this.#options.batches.verify(message) || true)',
      ],
      [
        'P7.2',
        'a copy with another signature passes',
        'Buffer.compare(a.signature, b.signature) === 0',
        'true',
      ],
      [
        'P7.2',
        'other bytes with the signature of a held record pass',
        'Buffer.compare(a.bytes, b.bytes) === 0',
        'true',
      ],
    ],
  },
  {
    file: 'mismatches.ts',
    tests: ['packages/cli/src/status/unlinkable'],
    edits: [
      ['K9', 'any TLS server counts as a member with keys', "kind === 'identity'", 'true'],
      ['K9', 'a cause outlives its candidate', 'this.#causes.delete(address)', 'void address'],
      ['K9', 'a cause is kept for any address', 'if (this.#causes.has(address))', 'if (true)'],
    ],
  },
  {
    file: 'join-log.ts',
    tests: ['packages/cli/src/status/unlinkable'],
    edits: [
      [
        'K9',
        'a closed connection counts as proof of keys',
        'mismatches.checkForKeys(address, this.#closing)',
        "mismatches.record(address, 'has-keys')",
      ],
      ['K9', 'an insecure candidate goes unnoticed', "failure === 'not-tls'", 'false'],
      ['K9', 'another protocol goes unnoticed', "reason === 'protocol-mismatch'", 'false'],
      [
        'K9',
        'a cause outlives its process',
        'mismatches.record(address, undefined)',
        'void address',
      ],
    ],
  },
  {
    file: 'acceptance.ts',
    tests: ['packages/cli/src/status/unlinkable'],
    edits: [
      [
        'K9',
        'a cause outlives a link',
        'this.mismatches.record(address, undefined)',
        'void address',
      ],
    ],
  },
];
