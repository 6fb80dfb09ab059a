/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'connection-probe.ts',
    tests: ['./connection-probe'],
    edits: [
      [
        'P6.6',
        'a stub keeps a dead connection',
        'if (isSilent && this.#wasSilent) this.#ping();',
        '',
      ],
    ],
  },
  {
    file: 'kept-message.ts',
    tests: ['./kept-message'],
    edits: [
      [
        'P5.6',
        "a stub keeps the serializer's buffer",
        'ownedCopy(this.#method.requestSerialize(message))',
        'this.#method.requestSerialize(message)',
      ],
      ['P5.6', 'a later interceptor gets a message that was changed', 'this.#isLate = true;', ''],
    ],
  },
  {
    file: 'stub-call.ts',
    tests: ['./kept-message', './leader-streams'],
    edits: [
      [
        'P5.6',
        "a stub keeps the caller's metadata",
        'this.#metadata = metadata.clone();',
        'this.#metadata = metadata;',
      ],
      [
        'P5.4',
        'a stream is repeated although its first messages are gone',
        ' && this.#messages.canReplay',
        '',
      ],
    ],
  },
];
