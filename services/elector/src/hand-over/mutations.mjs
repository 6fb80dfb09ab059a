/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'hand-over.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
      './hand-over',
    ],
    edits: [
      [
        'P1.9',
        "the hand-over deletes without requiring the leader's key",
        'etcd.remove(key, leader)',
        "etcd.remove(key, { key: 'none', createRevision: 0n })",
      ],
    ],
  },
  {
    file: 'hand-over.ts',
    tests: ['../../simulation/planned-change'],
    edits: [
      ['P12.5', 'stepDown() waits for its caller', "if (isAtWork()) return 'at-work';", ''],
      ['P12.5', 'graceful: true resolves early', 'if (resolvesEarly === true) {', '{'],
      [
        'P12.5',
        'a body that returns at once makes stepDown() resolve early',
        'if (isAtWork()) await clock.sleep(0);',
        '',
      ],
      [
        'P12.5',
        "stepDown() shortens an operator's hand-over",
        'request.resolvesEarly === true || ',
        '',
      ],
      ['P12.4', 'force cannot end a wait', 'request.isOwn === true && ', ''],
    ],
  },
  {
    file: 'leadership-loops.ts',
    tests: ['../../simulation/planned-change', '../../simulation/electors-scenario'],
    edits: [
      [
        'P12.3',
        'the body of a loop is no work',
        'loop.term = term;',
        'loop.term = term; work.end();',
      ],
    ],
  },
  {
    file: 'linger.ts',
    tests: ['./linger'],
    edits: [
      ['P12.4', 'a former leader exits while it is called', ' || ended.some(isCalled)', ''],
      ['P12.4', 'a standby that was called exits at once', 'calledAtMs() > -Infinity || ', ''],
      ['P12.4', 'every standby lingers', '!hasSuccessor(known, token)', 'true'],
      ['P12.4', 'a former leader exits right after a stall', '> stalledStepMs', '> Infinity'],
      [
        'P12.4',
        'a former leader exits before its successor is known',
        'successorWaitMs, hurry)',
        '0, hurry)',
      ],
    ],
  },
  {
    file: 'shutdown.ts',
    tests: ['../guard/stream-ending'],
    edits: [['P12.7', 'a shutdown does not wait for goodbyes', 'hasStreams || ', '']],
  },
  {
    file: 'shutdown.ts',
    tests: ['integration-tests/src/wiring/elector'],
    edits: [
      ['P12.4', 'wiring: the linger ignores callers', '() => ticket.calledAtMs', '() => -Infinity'],
      [
        'P12.4',
        'wiring: an announced standby exits at once',
        'ticket === undefined ||',
        'ticket === undefined || term === undefined ||',
      ],
      [
        'P12.4',
        'wiring: the linger ignores a standby that appears late',
        'calledAtMs, hasStandby }',
        'calledAtMs, hasStandby: hasStandby() ? hasStandby : () => false }',
      ],
    ],
  },
  {
    file: 'signals.ts',
    tests: ['./signals'],
    edits: [
      [
        'P12.3',
        'a signal cuts the work of a program',
        '(elector) => elector.stop()',
        '(elector) => elector.close({ graceful: false })',
      ],
      ['P12.6', "the signal cuts a program's own handler", 'if (hasHandler) {', 'if (false) {'],
      ['P12.6', 'the hooks of signal-exit are left out', 'process.emit(signal, signal)', 'true'],
      [
        'P1.7',
        "Herald's signal listener is not moved to the front",
        '      moveToFront(signal);',
        '',
      ],
      [
        'P1.7',
        "Herald's signal listener does not stay in front",
        "process.on('newListener', stayFirst);",
        '',
      ],
    ],
  },
  {
    file: 'signals.ts',
    tests: ['../create-elector'],
    edits: [
      [
        'P1.7',
        'a signal ends the process without a step-down',
        '(elector) => elector.stop()',
        '() => undefined',
      ],
    ],
  },
  {
    file: 'priority.ts',
    tests: ['../../simulation/rules'],
    edits: [['P6.1', 'a failing etcd is asked in every round', ' standbySince = new Map();', ';']],
  },
];
