/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'at-leader.ts',
    tests: ['./backlog'],
    edits: [
      ['P5.15', 'work that has waited is not paced', 'past.hasWaited ? try', 'false ? try'],
      ['P5.15', 'new work queues', 'past.hasWaited ? try', 'true ? try'],
      ['P5.15', 'a quick refresh of the cache paces work', 'tookMs > refreshMsMax', 'true'],
      ['P5.15', 'a slow refresh of the cache paces no work', 'tookMs > refreshMsMax', 'false'],
    ],
  },
  {
    file: '../base/backlog.ts',
    tests: ['../base/backlog'],
    edits: [
      [
        'P5.15',
        'calls leave out of order',
        'if (!this.#isSorted) waiting',
        'if (this.#isSorted) waiting',
      ],
      ['P5.15', 'all calls leave at once', 'width - this.#unanswered.size', 'width * Infinity'],
      ['P5.15', 'an answer frees no place', '(entry)) void this.#fillWidth()', '(entry)) void 0'],
      ['P5.15', 'slow calls hold back all others', '(callsPerStepMax, stepMs)', '(0, stepMs)'],
      ['P5.15', 'a busy leader is flooded', '(callsPerStepMax, stepMs)', '(Infinity, stepMs)'],
      ['P5.15', 'slow calls leave faster than they arrived', 'next.beganMs > untilMs', 'false'],
      ['P5.15', 'calls that have given up take a turn', '!next.isGone', 'true'],
      ['P5.15', 'a former leader delays its successor', 'this.#unanswered.clear();', ''],
      ['P5.15', 'old streams delay the next backlog', 'this.restart();', ''],
    ],
  },
  {
    file: '../followed-election.ts',
    tests: ['../http/last-answer'],
    edits: [
      [
        'P5.8',
        'work without a deadline stays at a former leader',
        'hasNoTimeout ? delays.timeoutMs : Infinity',
        'Infinity',
      ],
    ],
  },
  {
    file: 'work.ts',
    tests: ['../discovery/cost'],
    edits: [
      [
        'P12.4',
        "a client's own pause aborts a call that has its answer",
        'startStallTolerantTimer(this.#followed.parts.clock, stepMs, next)',
        'this.#followed.parts.clock.startTimer(stepMs, next)',
      ],
    ],
  },
  {
    file: 'work.ts',
    tests: ['./work-refusals'],
    edits: [
      ['P5.3', 'work that may have run is repeated', 'mayHaveRun && !idempotent && ', 'false && '],
    ],
  },
  {
    file: 'work.ts',
    tests: ['../grpc/grpc-work-failure'],
    edits: [
      [
        'P5.3',
        'a refusal about another election repeats the work',
        '(failure.election ?? name) === name',
        'true',
      ],
    ],
  },
  {
    file: 'work.ts',
    tests: ['./work'],
    edits: [
      [
        'P12.3',
        'the news of a successor aborts a call that is being answered',
        'if (rules.idempotent) this.#abort',
        'if (true) this.#abort',
      ],
    ],
  },
  {
    file: 'shared-confirmations.ts',
    tests: ['./confirm'],
    edits: [
      [
        'P5.13',
        'a call uses a confirmation that was sent before it began',
        'if (this.#unsent?.controller === controller) this.#unsent = undefined;',
        '',
      ],
      ['P5.13', 'one call cancels the confirmation of all', '--shared.waiting === 0', 'true'],
    ],
  },
  {
    file: 'shared-confirmations.ts',
    tests: ['./shared-confirmations'],
    edits: [['P5.13', 'all calls judge a confirmation at once', 'shared.waiting > 1', 'false']],
  },
  {
    file: 'sent-requests.ts',
    tests: ['./sent-requests'],
    edits: [
      ['P5.3', 'a connect error hides an earlier request', 'this.#unrefused > 0 || ', ''],
      ['P5.3', 'a request without headers is overlooked', ' || servers.some(isUsed)', ''],
      ['P5.3', 'a refusal hides an earlier request', 'this.#sent > 1', 'false'],
      ['P5.3', 'the request of a nested call is overlooked', 'openRuns.size > 0', 'false'],
      ['P5.3', 'a refusal hides a nested call', 'outer.#election === this.#election', 'false'],
      ['P5.3', 'a refusal hides a gRPC call', "!path.startsWith('/herald.v1.')", 'false'],
      [
        'P5.3',
        'a refusal hides a request without headers',
        'openRuns.get(creators.get(request))',
        'undefined',
      ],
      ['P5.3', "a logger's request costs a call", 'servers.includes(server)', 'true'],
    ],
  },
  {
    file: 'at-leader.ts',
    tests: ['./at-leader'],
    edits: [
      [
        'P13.1',
        'wiring: a failed call causes no check at another member',
        'monitor.leaderFailed();',
        '',
      ],
    ],
  },
];
