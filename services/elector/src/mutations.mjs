/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'watch-ports.ts',
    tests: ['./watch-ports'],
    edits: [
      [
        'K16',
        'an address that has accepted is probed again',
        'count < 0 || !refusals',
        '!refusals',
      ],
      ['K16', 'a standby probes its address', '(openTerm && address', '(address'],
      ['K16', 'one refusal is reported', 'count > 1', 'count > 0'],
    ],
  },
  {
    file: 'health/try-address.ts',
    tests: ['./watch-ports'],
    edits: [['K16', 'the check connects to a listening service', 'isFree && ', '']],
  },
  {
    file: 'candidacy.ts',
    tests: ['packages/cli/src/secrets'],
    edits: [
      [
        'K12',
        "a step-down publishes its error's text",
        "typeof reason === 'string' || text === ''",
        'true',
      ],
    ],
  },
  {
    file: 'candidacy-runtime.ts',
    tests: ['./run/runner'],
    edits: [
      ['K9', 'no leader awaits its check', 'this.isReadyIn?.(leadership) === false', 'false'],
      [
        'K9',
        'a leader without a check awaits one',
        'this.isReadyIn?.(leadership) === false',
        '!this.isReadyIn?.(leadership)',
      ],
    ],
  },
  {
    file: 'create-elector.ts',
    tests: ['integration-tests/src/wiring/elector'],
    edits: [
      ['P7.2', 'wiring: an elector checks no signatures', '...(trust && { trust }),', ''],
      [
        'P10.8',
        "wiring: the expiry of etcd's certificate is not reported",
        'etcdTls: etcd.access.tls,',
        '',
      ],
    ],
  },
  {
    file: 'optional-parts.ts',
    tests: ['integration-tests/src/wiring/elector'],
    edits: [
      [
        'P10.8',
        "wiring: the expiry of etcd's certificate has no metric",
        'credentials, keys.etcd.access.tls)',
        'credentials)',
      ],
    ],
  },
  {
    file: 'elector.ts',
    tests: ['./service'],
    edits: [
      [
        'P12.1',
        "a command's elector leaves in an unplanned change",
        'leave(planned)',
        "leave({ waitsFor: 'cleanup' })",
      ],
      [
        'P12.1',
        "a program's elector stops in an unplanned change",
        '#close(planned)',
        "#close({ waitsFor: 'cleanup' })",
      ],
      ['P12.5', 'pause() ignores graceful', 'modeOf(checkPauseNames(options))', 'ownMode(false)'],
      ['P12.5', 'close() ignores graceful', 'graceful: graceful ?? true', 'graceful: true'],
      ['P12.5', 'close() cuts work by default', 'graceful ?? true', 'graceful ?? false'],
    ],
  },
  {
    file: 'elector.ts',
    tests: ['./memory/test-elector'],
    edits: [['P12.5', 'close() cuts off the run that awaits it', '!isInRun || ', 'true || ']],
  },
  {
    file: 'term/term.ts',
    tests: ['./memory/test-elector'],
    edits: [
      [
        'P12.5',
        'close() resolves early after its run has ended',
        "this.#work.has((work) => work === caller && work.kind === 'run')",
        "caller?.kind === 'run'",
      ],
    ],
  },
  {
    file: 'jobs/job-runner.ts',
    tests: ['./memory/test-elector'],
    edits: [
      ['P12.1', "a run's signal aborts after that run", 'unlink();', ''],
      ['P12.1', "a run's signal never aborts", 'own.abort(term.open.signal.reason)', 'undefined'],
    ],
  },
  {
    file: 'memory/test-election.ts',
    tests: ['./memory/test-elector'],
    edits: [['P8.4', 'test tokens begin anew in each process', 'keys.skipTo(revisionNow());', '']],
  },
  {
    file: 'hand-over/signals.ts',
    tests: ['./hand-over/signals'],
    edits: [
      ['P12.11', 'an exit during a hand-over is silent', "process.on('exit', warnOfExit);", ''],
    ],
  },
  {
    file: 'elector.ts',
    tests: ['./run/runner'],
    edits: [
      [
        'P1.10',
        'the elector does not pass the command on to its last will',
        'this.#runtime.lastWill?.include(group) === true',
        'true',
      ],
    ],
  },
  {
    file: 'service.ts',
    tests: ['./service'],
    edits: [
      ['P12.1', 'StepDown makes an unplanned change', 'force === true ?', 'true ?'],
      ['P12.4', 'StepDown ignores force', 'force === true ?', 'false ?'],
      [
        'P12.1',
        'SetPaused makes an unplanned change',
        'runtime.pause(by)',
        "runtime.pause(by, { waitsFor: 'cleanup' })",
      ],
      [
        'P1.1',
        'a standby confirms that it leads',
        'ownVersion !== undefined && !isCallerAhead',
        '!isCallerAhead',
      ],
      [
        'P2.3',
        'a leader confirms although its caller knows a later one',
        ' && !isCallerAhead;',
        ';',
      ],
    ],
  },
  {
    file: 'options/elector-keys.ts',
    tests: ['./command/conditions'],
    edits: [
      [
        'P10.10',
        'wiring: the trial of credentials never starts',
        'conditions.watch(() => void trial.check());',
        '',
      ],
    ],
  },
  {
    file: 'campaign/campaign-health.ts',
    tests: ['../simulation/rules'],
    edits: [
      [
        'K1',
        'one source of health clears the problems of all',
        'this.#reports.delete(source)',
        'this.#reports.clear()',
      ],
    ],
  },
  {
    file: 'service.ts',
    tests: ['packages/cli/src/status/unlinkable'],
    edits: [
      ['K9', 'a linked standby is called unlinkable', "facts?.status === 'up'", 'false'],
      ['K9', "a candidate with the leader's id passes for a member", 'id === profile.id', 'false'],
    ],
  },
  {
    file: 'service.ts',
    tests: ['./service'],
    edits: [['P12.4', "an operator's step-down cuts a call", ', isOrdered: true', '']],
  },
];
