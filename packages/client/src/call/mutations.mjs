/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'call.ts',
    tests: ['packages/simulator/src/clients/clients-scenario'],
    edits: [['P5.2', 'simulated: a wait outlasts its call', 'resolve(undefined);', '']],
  },
  {
    file: 'call.ts',
    tests: ['../discovery/deployment'],
    edits: [['P5.2', 'a wait outlasts its call', 'resolve(undefined);', '']],
  },
  {
    file: 'call.ts',
    tests: ['./time-limit'],
    edits: [
      [
        'P5.2',
        'a call outlasts its deadline',
        'Math.max(1, this.limit.leftMs(nowMs))',
        '1_000 + this.limit.leftMs(nowMs)',
      ],
    ],
  },
  {
    file: 'peers.ts',
    tests: ['../work/work-refusals'],
    edits: [
      [
        'P5.3',
        'a refusal from another address repeats the work',
        'if (peers.length === 0 || server === undefined) return false;',
        'if (peers.length === 0 || server === undefined) return true;',
      ],
    ],
  },
  {
    file: 'retry-policy.ts',
    tests: ['./retry-policy'],
    edits: [
      [
        'P5.1',
        'a call follows any number of hints',
        'this.#log.redirects < clientLimits.redirectsMax',
        'true',
      ],
    ],
  },
  {
    file: 'time-limit.ts',
    tests: ['./time-limit'],
    edits: [
      [
        'P5.7',
        'a hand-over extends a limit that the user has set',
        'givenMs ?? handOverTuning.timeoutMaxMs',
        'handOverTuning.timeoutMaxMs',
      ],
      ['P5.7', 'any refusal extends the limit', 'refusal.epoch === epoch && ', ''],
    ],
  },
];
