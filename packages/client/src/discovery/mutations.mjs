/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'member-lists.ts',
    tests: ['packages/simulator/src/clients/clients-scenario'],
    edits: [
      [
        'P5.10',
        'simulated: only departed members are asked to confirm',
        'last === undefined',
        'last === undefined || last === namedBy',
      ],
    ],
  },
  {
    file: 'member-lists.ts',
    tests: ['./recovery'],
    edits: [
      ['P5.10', 'an ejected home confirms nothing', ' || namedBy === endpoints.home', ''],
      [
        'P5.10',
        'a confirmation waits for a member that was left',
        'isStale && waiting.endpoint !== endpoint',
        'false',
      ],
    ],
  },
  {
    file: 'member-lists.ts',
    tests: ['./deployment'],
    edits: [
      [
        'P13.4',
        'any member confirms an address that it named',
        'new Set([namedBy, ...this.#deniedBy])',
        'new Set(this.#deniedBy)',
      ],
      [
        'P13.4',
        'a seed waits for departed witnesses',
        'witnessesMax && namer?.isSeed !== true',
        'witnessesMax',
      ],
      ['P13.4', 'a node overrules its witnesses', 'denier ?? ', ''],
      [
        'P13.4',
        'a check that nobody answered confirms an address',
        'isMember === true',
        'isMember !== false',
      ],
    ],
  },
  {
    file: 'monitor.ts',
    tests: ['./recovery'],
    edits: [
      [
        'P13.2',
        'the channels of failed searches keep dialling',
        'transport.keepOnly?.([...endpoints.seeds, ...endpoints.standing]);',
        '',
      ],
    ],
  },
  {
    file: 'node-watch.ts',
    tests: ['../leader/leader-watch'],
    edits: [
      [
        'P4.4',
        'a client stays with a silent node',
        'Math.min(tuning.silenceMaxMs, silenceMs)',
        '1e9',
      ],
    ],
  },
  {
    file: 'pace.ts',
    tests: ['./cost'],
    edits: [
      [
        'P13.2',
        'every election searches while nobody can be reached',
        'this.failedSearch !== undefined',
        'false',
      ],
      ['P13.3', 'a slow answer is thrown away', ': tuning.questionMaxMs;', ': 1000;'],
      [
        'P13.3',
        'a hedge delay that the program set is adapted',
        'if (this.#isHedgeFixed)',
        'if (false)',
      ],
    ],
  },
  {
    file: 'search.ts',
    tests: ['packages/simulator/src/clients/clients-scenario'],
    edits: [
      [
        'P5.10',
        'simulated: a seed that is back is not asked',
        'if (seed !== undefined)',
        'if (false)',
      ],
    ],
  },
  {
    file: 'search.ts',
    tests: ['./recovery'],
    edits: [
      ['P5.10', 'a seed waits for its turn', 'this.#seedAfterFailure() ?? ', ''],
      ['P13.2', 'redirects open any number of connections', ' || !isAffordable(hint)', ''],
    ],
  },
  {
    file: 'search.ts',
    tests: ['./deployment'],
    edits: [['P13.2', 'a seed that is back is not asked', 'if (seed !== undefined)', 'if (false)']],
  },
  {
    file: 'search.ts',
    tests: ['integration-tests/src/wiring/client'],
    edits: [
      [
        'P13.5',
        'wiring: the client ignores push-back',
        'receivedAtMs, end.error.retryAfterMs)',
        'receivedAtMs, 0)',
      ],
    ],
  },
  {
    file: 'second-opinions.ts',
    tests: ['./recovery'],
    edits: [
      ['P5.10', 'second opinions pass over the seeds', 'seed ?? elector', 'elector'],
      [
        'P5.10',
        'earlier trouble delays the seeds',
        'nowMs - this.#sinceMs > tuning.seedAfterMs',
        'false',
      ],
      ['P13.4', 'a watch stays away from a home that was busy', 'home) each.onMove();', 'home);'],
      [
        'P13.4',
        'an election stays on an elector beside one on a node',
        'doubted ?? atHome',
        'doubted',
      ],
      [
        'P13.2',
        'the connections of a search stay open',
        'behind.\n    transport.keepOnly?.(endpoints.standing);',
        'behind.',
      ],
    ],
  },
  {
    file: 'second-opinions.ts',
    tests: ['./cost'],
    edits: [
      [
        'P13.1',
        'second opinions open any number of connections',
        '!this.#dials.take(nowMs)',
        'false',
      ],
      [
        'P13.1',
        'an ordinary change of leader opens a connection',
        'nowMs - watch.leaderlessAtMs < monitorTuning.changeMs',
        'false',
      ],
      [
        'P13.1',
        'a withdrawn record sends all clients to the electors',
        'record?.validityMs === 0',
        'false',
      ],
      [
        'P13.3',
        'busy members get new connections',
        'this.#open > 0 || nowMs < this.#busyUntilMs',
        'false',
      ],
      [
        'P13.2',
        'every connection is kept',
        'restMs);\n      transport.keepOnly?.(endpoints.standing);',
        'restMs);',
      ],
    ],
  },
  {
    file: 'watch-keeper.ts',
    tests: ['./recovery'],
    edits: [
      ['P5.10', 'failed searches delay a better watch', '!isReopened || ', ''],
      [
        'P13.2',
        'an election stays at the former home',
        'watch.endpoint !== home && !isWorse',
        'false',
      ],
    ],
  },
  {
    file: 'watch-keeper.ts',
    tests: ['./cost'],
    edits: [
      [
        'P13.4',
        'a client stays on an elector',
        'isNodeForElector && isAsGood(found, watch)',
        'false',
      ],
    ],
  },
  {
    file: 'search.ts',
    tests: ['../leader/address-map'],
    edits: [['P5.1', 'a redirect ignores addressMap', 'targets.routeTo(address) ?? []', 'address']],
  },
];
