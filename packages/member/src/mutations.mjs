/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'admission.ts',
    tests: ['./admission'],
    edits: [
      ['P6.3', 'an address opens links at any rate', '!account.links.take(this.#nowMs())', 'false'],
      [
        'P6.4',
        'an address has any number of connections',
        "connections >= this.#max['per-address']",
        'false',
      ],
    ],
  },
  {
    file: 'answering-server.ts',
    tests: ['./answering-server'],
    edits: [
      [
        'P6.5',
        'a connection has any number of unread answers',
        'waiting > 0 && waiting + bytes > connectionBytesMax',
        'false',
      ],
    ],
  },
  {
    file: 'clock.ts',
    tests: ['./clock'],
    edits: [
      [
        'P1.3',
        'the clock does not count suspensions',
        'return monotonicMs + this.#suspendedMs;',
        'return monotonicMs;',
      ],
    ],
  },
  {
    file: 'grpc-streams.ts',
    tests: ['./grpc-streams'],
    edits: [['P3.4', 'single messages queue up in the stream', 'return false;', 'return true;']],
  },
  {
    file: 'member-list.ts',
    tests: ['./member-list'],
    edits: [
      ['P13.7', 'each sample indexes all members', 'this.#index?.revision !== revision', 'true'],
    ],
  },
  {
    file: 'member.ts',
    tests: ['./record-gate'],
    edits: [
      [
        'P7.5',
        'a member keeps the records of a removed key',
        'this.#records.isDistrusted(this.leader(election))',
        'false',
      ],
    ],
  },
  {
    file: 'member.ts',
    tests: ['integration-tests/src/wiring/elector'],
    edits: [
      [
        'P6.8',
        'wiring: a departed address stays a seed',
        'addresses, role, gone });',
        'addresses, role });',
      ],
    ],
  },
  {
    file: 'node-service.ts',
    tests: ['./node-service'],
    edits: [['P4.4', 'a watched member stays silent', ', repeatMs: watchSilenceMs', '']],
  },
  {
    file: 'question-queue.ts',
    tests: ['./question-queue'],
    edits: [
      [
        'P13.5',
        'all questions are answered in one turn',
        'this.#served < questionLimits.perTurn && this.#waiting.length === 0',
        'true',
      ],
      ['P13.5', 'operators wait among clients', '!this.#isClient(call)', 'false'],
      ['P13.5', 'a few callers are refused', ' && this.#hasCrowd()', ''],
    ],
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
    file: 'watchers.ts',
    tests: ['services/gossip-node/src/command/leader-log'],
    edits: [['P3.1', 'watchers are told before other members', 'setImmediate(', 'queueMicrotask(']],
  },
];
