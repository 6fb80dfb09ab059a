/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'own-member.ts',
    tests: ['packages/simulator/src/checks/checks'],
    edits: [
      [
        'P2.5',
        "a member does not refute a suspicion, under the simulator's checks",
        'compareRecords(theirs, this.#record) <= 0',
        'true',
      ],
    ],
  },
  {
    file: 'own-member.ts',
    tests: ['packages/simulator/src/scenarios/small-fleet'],
    edits: [
      [
        'P2.5',
        'a member does not refute a suspicion, under the scenarios',
        'compareRecords(theirs, this.#record) <= 0',
        'true',
      ],
    ],
  },
  {
    file: 'own-member.ts',
    tests: ['./own-member'],
    edits: [
      [
        'P2.5',
        'a member does not contradict a state in its name',
        'compareRecords(theirs, this.#record) <= 0',
        'true',
      ],
    ],
  },
];
