/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'membership.ts',
    tests: ['../engine'],
    edits: [
      [
        'P2.5',
        'a member accepts an older state of another one, under the checked shell',
        'if (order < 0) {',
        'if (false) {',
      ],
      [
        'P2.5',
        'a late message brings back a member that left, under the checked shell',
        'if (order < 0) {',
        'if (order < 0 && !hasLeft) {',
      ],
    ],
  },
  {
    file: 'membership.ts',
    tests: ['packages/simulator/src/checks/checks'],
    edits: [
      [
        'P2.5',
        "a member accepts an older state of another one, under the simulator's checks",
        'if (order < 0) {',
        'if (false) {',
      ],
    ],
  },
  {
    file: 'membership.ts',
    tests: ['packages/simulator/src/scenarios/small-fleet'],
    edits: [
      [
        'P2.5',
        'a member accepts an older state of another one, under the scenarios',
        'if (order < 0) {',
        'if (false) {',
      ],
      [
        'P2.5',
        'a late message brings back a member that left, under the scenarios',
        'if (order < 0) {',
        'if (order < 0 && !hasLeft) {',
      ],
    ],
  },
  {
    file: 'own.ts',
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
    file: 'own.ts',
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
    file: 'own.ts',
    tests: ['./own'],
    edits: [
      [
        'P2.5',
        'a member does not contradict a state in its name',
        'compareRecords(theirs, this.#record) <= 0',
        'true',
      ],
    ],
  },
  {
    file: 'state.ts',
    tests: ['./state'],
    edits: [
      [
        'P2.5',
        'a member that left comes back in the same generation',
        "Number(a.status === 'left') - Number(b.status === 'left') ||",
        '',
      ],
    ],
  },
  {
    file: 'comparison.ts',
    tests: ['./membership'],
    edits: [
      [
        'P3.8',
        'a digest lists a member by the hash of its id alone',
        'listed.has(`${state.idHash} ${state.hash}`)',
        'liveness.some(({ idHash }) => idHash === state.idHash)',
      ],
    ],
  },
];
