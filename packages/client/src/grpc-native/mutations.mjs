/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-wait.ts',
    tests: ['./leader-wait'],
    edits: [['P5.14', 'a call waits for ever', 'systemClock.nowMs() >= this.untilMs', 'false']],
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
