/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'failure-detector.ts',
    tests: ['./failure-detector'],
    edits: [
      [
        'P14.1',
        'a frozen member is never suspected',
        'watched.heardAtMs + tuning.silenceMs',
        'watched.heardAtMs + 1e9',
      ],
      [
        'P14.1',
        'a slow member is suspected after two beats',
        'watched.heardAtMs + tuning.silenceMs',
        'watched.heardAtMs + 2 * tuning.beatMs',
      ],
      ['P14.2', 'a neighbour dials although it has a link', 'standing !== undefined', 'false'],
      [
        'P14.1',
        'a member whose links are all silent dials no other',
        'this.#heardLinks().length === 0',
        'false',
      ],
      ['P14.6', 'every link is silent after 4 s', 'accrual.silentAfterMs', '4000'],
      ['P14.6', "a member's own pause counts as jitter", 'lateness.isBehind(nowMs)', 'false'],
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
      [
        'P6.3',
        'a claim with the highest version cannot be overridden',
        'version >= limits.stateVersionMax',
        'false',
      ],
    ],
  },
  {
    file: 'phi-accrual.ts',
    tests: ['./phi-accrual'],
    edits: [
      ['P14.6', 'traffic counts as jitter', 'Math.max(gapMs, this.#beatMs)', 'gapMs'],
      [
        'P14.6',
        'an irregular link gets more than 8 s',
        'Math.min(marginMs, longestMs - this.#meanMs)',
        'marginMs',
      ],
      ['P14.6', 'a stall is never forgotten', 'samples.length === samplesMax', 'false'],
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
    file: 'table.ts',
    tests: ['./absences'],
    edits: [
      [
        'P6.7',
        'a sample scans the absent members',
        'for (const record of this.liveRecords()) {',
        'for (const record of this.records()) {',
      ],
    ],
  },
];
