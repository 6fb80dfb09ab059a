/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'leader-body.ts',
    tests: ['./leader-body'],
    edits: [
      [
        'P5.12',
        'a former leader that keeps sending keeps its stream',
        'graceLeftMs -= clock.nowMs() - sinceMs;',
        '',
      ],
      [
        'P5.12',
        'a slow reader stays at a former leader',
        'clock.nowMs() > ending.latestMs',
        'false',
      ],
    ],
  },
  {
    file: 'connect-queue.ts',
    tests: ['./connect-queue'],
    edits: [
      [
        'P5.5',
        'an aborted call stays in the queue',
        'if (queue.waiting.delete(request)) setImmediate',
        'if (queue.waiting.has(request)) setImmediate',
      ],
    ],
  },
  {
    file: 'dispatch-watch.ts',
    tests: ['./connect-queue'],
    edits: [
      [
        'P5.5',
        'a request that was reported as not sent is sent later',
        'this.#isCancelled || isRepeat',
        'isRepeat',
      ],
      [
        'P5.5',
        'a request that awaits its answer is reported as not sent',
        'this.#connectingVia = undefined;',
        '',
      ],
      [
        'P5.5',
        'a request that a wrapper repeats is reported as not sent',
        'isFirst ? target : undefined',
        'target',
      ],
      [
        'P5.5',
        'a request that a wrapper failed to repeat is reported as not sent',
        'this.wasSent = true;',
        '',
      ],
      [
        'P5.5',
        'a request that a wrapper sends another way is reported as not sent',
        '(this.#connectingVia = undefined)',
        'undefined',
      ],
      [
        'P5.5',
        'every dispatcher is trusted to report its connections',
        'isPlainAgent(this.#connectingVia)',
        'true',
      ],
    ],
  },
  {
    file: 'plain-agent.ts',
    tests: ['./connect-queue'],
    edits: [
      [
        'P5.5',
        "the dispatchers of an agent's own factory are trusted to report their connections",
        "factory.name !== 'defaultFactory'",
        'false',
      ],
    ],
  },
  {
    file: 'fetch.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.5',
        'a request that was sent counts as not sent',
        'new RequestFailure(lost, error)',
        'new RequestFailure(notSent, error)',
      ],
      [
        'P5.5',
        'a failure behind a redirect hides that the first request ran',
        'throw withMayHaveRun(error);',
        'throw error;',
      ],
    ],
  },
  {
    file: 'replay-body.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.5',
        'a stream that fails is sent as complete',
        '      throw error;',
        '      return undefined;',
      ],
    ],
  },
  {
    file: 'request.ts',
    tests: ['./fetch'],
    edits: [
      [
        'P5.5',
        'every method counts as idempotent',
        'idempotent ?? idempotentMethod.test(verb)',
        'idempotent ?? true',
      ],
      ['P5.5', 'a conditional PUT is repeated', '!isConditionalWrite()', 'true'],
      [
        'P5.5',
        'a redirect repeats a POST',
        'if (!becomesGet && !isRepeatable) return undefined;',
        '',
      ],
      [
        'P5.5',
        'credentials follow a redirect to another origin',
        '!isForLeader && !isSameOrigin',
        'false',
      ],
    ],
  },
  {
    file: 'dispatch-watch.ts',
    tests: ['./fetch'],
    edits: [['P5.5', 'a POST is written again after GOAWAY', '++writes > 1', 'false']],
  },
];
