/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-wait.ts',
    tests: ['./leader-wait'],
    edits: [['P5.14', 'a call waits for ever', 'systemClock.nowMs() >= untilMs', 'false']],
  },
  {
    file: 'leader-wait.ts',
    tests: ['./leader-channel'],
    edits: [
      [
        'P5.13',
        'a call goes to a leader that was replaced while it waited',
        'isCurrent() && wait.failure ===',
        'wait.failure ===',
      ],
      [
        'P5.13',
        'a call is sent without its confirmation',
        'this.hasWaited || this.#options.verifier !== undefined',
        'this.hasWaited',
      ],
    ],
  },
  {
    file: 'leader-wait.ts',
    tests: ['../work/backlog'],
    edits: [
      ['P5.15', 'held calls are sent in one turn', 'if (this.hasWaited) await', 'if (false) await'],
      ['P5.15', 'refused calls are sent in one turn', '= this.hasWaited = true', '= true'],
      [
        'P5.15',
        "a stub's new call queues",
        'if (pushback === undefined) return;\n    if (pushback.',
        'if (pushback?.',
      ],
    ],
  },
  {
    file: 'leader-wait.ts',
    tests: ['./pushback'],
    edits: [
      ['P5.16', 'every call is sent to a refusing leader', 'retryAfterMs > 0', 'false'],
      [
        'P5.16',
        'a pushback holds a call for ever',
        'pushback.obstacle, untilMs',
        'pushback.obstacle, Infinity',
      ],
      ['P5.16', 'one refused call holds all others', '!this.#wasRefused && retry', 'retry'],
      ['P5.16', 'a held call gives up before its deadline', 'leftMs < Infinity ? Infinity : ', ''],
      ['P5.16', 'an answered probe frees no call', 'this.#probed?.probeAnswered();', ''],
      ['P5.16', 'a pushback outlasts its leader', 'this.#pushbacks.end();', ''],
      ['P5.16', 'a new term cannot push back', '      this.#pushbacks = pushbacks();', ''],
    ],
  },
  {
    file: 'stub-call.ts',
    tests: ['../work/backlog'],
    edits: [['P5.15', 'a refused call is paced twice', 'pacedElsewhere.add(work);', '']],
  },
  {
    file: 'pushback.ts',
    tests: ['./pushback'],
    edits: [
      [
        'P5.16',
        'a pushback holds all methods',
        '= this.#byMethod.get(method)',
        '= this.#byMethod.values().next().value',
      ],
      [
        'P5.16',
        'a stall ends a pushback',
        'startStallTolerantTimer(systemClock, ',
        'systemClock.startTimer(',
      ],
      ['P5.16', 'a former leader pushes back', 'if (this.#isOver) return;', ''],
    ],
  },
  {
    file: 'resolver.ts',
    tests: ['../work/backlog'],
    edits: [['P5.15', 'each new call picks all held calls again', 'isDue && !', '!']],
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
