/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-wait.ts',
    tests: ['./leader-wait'],
    edits: [['P5.14', 'a call waits for ever', 'systemClock.nowMs() >= this.untilMs', 'false']],
  },
  {
    file: 'leader-wait.ts',
    tests: ['./leader-channel'],
    edits: [
      [
        'P5.13',
        'a call goes to a leader that was replaced while it waited',
        'isCurrent() && wait.failure ===',
        'wait.failure ===',
      ],
      [
        'P5.13',
        'a call is sent without its confirmation',
        'this.hasWaited || this.#verifier !== undefined',
        'this.hasWaited',
      ],
    ],
  },
  {
    file: 'leader-wait.ts',
    tests: ['../work/backlog'],
    edits: [['P5.15', 'held calls are sent in one turn', 'if (this.hasWaited) {', 'if (false) {']],
  },
  {
    file: 'resolver.ts',
    tests: ['../work/backlog'],
    edits: [['P5.15', 'each new call picks all held calls again', 'isDue && !', '!']],
  },
  {
    file: 'resolver.ts',
    tests: ['./resolver'],
    edits: [
      [
        'P5.4',
        'a leader without the other port is called at its usual one',
        "typeof other === 'object' && otherPort === undefined",
        'false',
      ],
    ],
  },
];
