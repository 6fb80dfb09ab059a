/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'membership.ts',
    tests: ['packages/simulator/src/departures'],
    edits: [
      [
        'P14.8',
        'a member that is leaving relies on the tree',
        " && this.#context.own.status !== 'left'",
        '',
      ],
    ],
  },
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
