/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'fence.ts',
    tests: ['./fence'],
    edits: [
      [
        'P8.4',
        'the fence keeps its first token',
        'this.#highest = token;',
        'this.#highest ??= token;',
      ],
      ['P8.4', 'tokens are compared as they come', '(readToken(a), readToken(b))', '(a, b)'],
    ],
  },
  {
    file: '../../../../packages/core/src/input/token.ts',
    tests: ['./fence'],
    edits: [['P8.4', 'the fence ignores the lineage', 'a.lineage !== b.lineage', 'false']],
  },
  {
    file: 'guarded-call.ts',
    tests: ['./hand-over'],
    edits: [
      [
        'P12.3',
        'a hand-over does not wait for guarded calls',
        'if (term !== undefined)\n      this.#awaited',
        'if (false) this.#awaited',
      ],
      [
        'P12.3',
        'a call ends before its answer has left',
        '!this.#isClosed || this.#awaited',
        '!(this.#isClosed || this.#isAnswered) || this.#awaited',
      ],
      [
        'P12.3',
        'a call ends when its caller is gone',
        'else this.#awaited = { term, work: term.abandon(work) };',
        'else work.end();',
      ],
      ['P12.2', 'a hand-over waits for streams', 'this.#awaited?.work.end();', ''],
    ],
  },
  {
    file: 'guarded-call.ts',
    tests: ['./stream-ending'],
    edits: [
      ['P12.3', "a hand-over does not wait for a POST's stream", 'if (!isWork) this', 'this'],
      [
        'P12.3',
        "a POST's stream is cut at the signal",
        '() => this.#awaited !== undefined',
        '() => false',
      ],
    ],
  },
  {
    file: 'http-stream.ts',
    tests: ['./stream-ending'],
    edits: [
      ['P12.8', 'a bare end looks complete', '(owesGoodbye = !isWriting())', 'undefined'],
      [
        'P12.8',
        'a goodbye that is written before the end is cut',
        '    owesGoodbye = false;\n    return',
        '    return',
      ],
      ['P12.8', 'a cut over HTTP/2 looks complete', 'undefined : error', 'undefined : undefined'],
      ['P12.8', "a cut fails the handler's wait for its caller", 'args[0] !== error && ', ''],
      ['P12.8', 'a cut backlog looks complete', 'Ended && response.writableLength === 0', 'Ended'],
      [
        'P12.7',
        'a stalled reader of a compressed goodbye delays the hand-over',
        ' &&\n      response.writableLength === 0',
        '',
      ],
      [
        'P12.7',
        'a compressed backlog counts as a goodbye',
        'written() < writtenMax',
        'writtenMax > 0',
      ],
      ['P12.7', 'a busy WebSocket counts as saying goodbye', 'if (!isWsCompressing(socket)) ', ''],
      [
        'P12.7',
        'each message of a WebSocket counts as a goodbye',
        'socket.bytesWritten === writtenAtSignal',
        'writtenAtSignal !== undefined',
      ],
      ['P12.7', 'a goodbye that ws is compressing is cut', 'sender?._state ?? ', ''],
      ['P12.8', 'an ended response is reset before it has left', 'turns = 10', 'turns = 0'],
      ['P12.8', 'a response that has left is reset with an error', 'isSent ? undefined : ', ''],
      ['P12.8', 'a clean-up after the goodbye cuts it', ' && !hasEnded', ''],
      ['P12.7', 'an open WebSocket swallows messages', 'onInput?.();', ''],
      [
        'P12.7',
        'a part of an upload passes for the whole',
        "(request, 'hide-end')",
        "(request, 'show-end')",
      ],
    ],
  },
  {
    file: 'http-stream.ts',
    tests: ['./late-output'],
    edits: [
      [
        'P12.9',
        'an end that begins a reset stream never calls back',
        'Reflect.defineProperty(stream,',
        'Reflect.defineProperty({},',
      ],
    ],
  },
  {
    file: 'late-output.ts',
    tests: ['./late-output', './stream-ending'],
    edits: [
      ['P12.9', 'a bare end after the cut never finishes', 'else if (isMuted) finish();', ''],
      ['P12.9', 'a goodbye never drains', 'if (isGoodbye && ending === undefined) oweDrain();', ''],
      ['P12.9', 'a write after the end drains', 'isGoodbye && ending === undefined', 'isGoodbye'],
      ['P12.9', 'a goodbye wakes a stalled pump', '!earlier.includes(each)', 'true'],
      ['P12.9', 'a goodbye wakes a later pump', 'own.includes(each)', '!earlier.includes(each)'],
      ['P12.9', 'an end reports dropped data as sent', 'isIncomplete || backlog', 'backlog'],
      [
        'P12.9',
        'an end reports a dropped backlog as sent',
        "if (isQueueing()) backlog = 'queued';",
        '',
      ],
      [
        'P12.9',
        'a goodbye that begins a cut stream never returns',
        'isNew && ending === undefined',
        'false',
      ],
      ['P12.9', 'a lingering response accepts writes', ' && stream.writableLength === queued', ''],
      [
        'P12.9',
        "the server's listeners see a cut stream finish",
        "'finish', serverListeners)",
        "'finish')",
      ],
    ],
  },
  {
    file: 'http-exchange.ts',
    tests: ['./hand-over'],
    edits: [
      [
        'P12.2',
        'a hand-over waits for a WebSocket',
        'return isDetached(request) && !offers',
        'return false && !offers',
      ],
      [
        'P12.3',
        'a call that offers an upgrade is cut',
        'return upgrade ?? headers',
        'return headers',
      ],
      ['P12.3', 'a call that offers h2c is cut', '/^(h2c|', '/^('],
    ],
  },
  {
    file: 'interceptor.ts',
    tests: ['packages/cli/src/user-code'],
    edits: [
      [
        'P8.5',
        'a call passes if guards throws',
        'isForLeader(path) === false',
        '!isForLeader(path)',
      ],
    ],
  },
  {
    file: 'interceptor.ts',
    tests: ['./guard'],
    edits: [
      [
        'P8.1',
        'no second check when the request is complete',
        'if (requestStream || begins()) next();',
        'next();',
      ],
      [
        'P8.2',
        'a refused upload reaches its handler',
        'if (requestStream ? begins() : passes(guard.check(caller))) next(metadata);',
        'if (requestStream ? begins() || true : passes(guard.check(caller))) next(metadata);',
      ],
      [
        'P8.2',
        'a refused call with one request runs',
        'if (requestStream || begins()) next();',
        'if (!requestStream) begins(); next();',
      ],
      [
        'P8.2',
        'a stream that ran ends with NOT_LEADER',
        '{ code: status.ABORTED, details }',
        'notLeaderStatus({ election: guard.election })',
      ],
    ],
  },
  {
    file: 'leader-guard.ts',
    tests: ['./guard'],
    edits: [
      [
        'P8.1',
        'guarded calls drop what the caller knows',
        '(caller) => this.check(caller)',
        '() => this.check()',
      ],
      [
        'P8.1',
        'a call begins although the elector does not lead',
        'isMeant && own !== undefined && !isCallerAhead',
        'isMeant && !isCallerAhead',
      ],
      [
        'P8.1',
        'a call begins although its caller knows a later leader',
        ' && !isCallerAhead)',
        ')',
      ],
      ['P8.1', 'a call for another election begins', 'if (isMeant && ', 'if ('],
    ],
  },
  {
    file: 'leader-guard.ts',
    tests: ['./hand-over'],
    edits: [
      [
        'P12.3',
        "the guard's calls are no work of the term",
        'term: () => termOf(this.#candidacy)',
        'term: () => undefined',
      ],
      [
        'P12.3',
        'the signal of handlers aborts while calls are waited for',
        '? term.held :',
        '? term.open :',
      ],
    ],
  },
  {
    file: 'middleware.ts',
    tests: ['./hand-over'],
    edits: [
      [
        'P8.2',
        'a refused HTTP request reaches its handler',
        'settings);\n      return;',
        'settings);',
      ],
    ],
  },
  {
    file: 'guarded-call.ts',
    tests: ['./promise', 'integration-tests/src/hand-over/frameworks'],
    edits: [
      ['P12.12', 'a function ends before its promise', 'isAtWork || ', ''],
      ['P12.12', 'a function loses its leadership in a hand-over', 'this.#term?.held ?? ', ''],
      [
        'P12.4',
        'a function without a caller has a limit',
        "? 'function' : 'call'",
        "? 'call' : 'call'",
      ],
      ['P12.4', 'a settled call is awaited without a limit', '!this.#isAnswered && ', ''],
    ],
  },
  {
    file: 'middleware.ts',
    tests: ['./promise'],
    edits: [
      ['P12.4', 'a GET is awaited without a limit', '!isReading(request.method) && ', ''],
      [
        'P12.4',
        'an answer that has begun is awaited without a limit',
        ' && !response.headersSent',
        '',
      ],
    ],
  },
  {
    file: 'standard-response.ts',
    tests: ['./promise'],
    edits: [
      [
        'P12.4',
        'a Request with GET is awaited without a limit',
        '!isReading(request.method) && ',
        '',
      ],
      ['P12.4', 'an aborted Request is awaited without a limit', ' && !request.signal.aborted', ''],
      [
        'P8.2',
        'any error of a Request is a refusal',
        'if (!(error instanceof FencedError)) throw error;',
        '',
      ],
      ['P12.12', 'a body is not awaited', 'if (source === null) {', 'if (true) {'],
      ['P8.2', 'every FencedError of a Request is a refusal', 'if (error.wroteNothing) ', ''],
      ['P12.12', 'a large chunk is passed on whole', 'rest.length > bufferedBytesMax', 'false'],
      ['P12.8', 'a result that ended before the signal is cut', '||= !hasEnded', '= true'],
      ['P12.12', 'a large body is read ahead', '!isOver && bytes <= bufferedBytesMax', '!isOver'],
      ['P12.12', 'a dropped body is awaited for ever', 'if (isUnread())', 'if (false)'],
      [
        'P12.7',
        'the event stream of a Response is awaited',
        'if (isEventStream(type))',
        'if (false)',
      ],
      [
        'P12.3',
        "the event stream of a POST's Response is not awaited",
        ', !isReading(request.method))',
        ')',
      ],
      ['P12.8', 'the bare end of a Response looks complete', 'done && owesGoodbye', 'false'],
    ],
  },
  {
    file: 'standard-response.ts',
    tests: ['integration-tests/src/hand-over/frameworks'],
    edits: [
      [
        'P12.12',
        'a large Buffer is not awaited',
        'finished(sent, () => call.close())',
        'call.close()',
      ],
    ],
  },
  {
    file: 'fastify-reply.ts',
    tests: ['integration-tests/src/hand-over/frameworks'],
    edits: [
      [
        'P12.12',
        'a reply is awaited after its caller has gone',
        'state.waiting.push(fulfilled);',
        '',
      ],
      ['P12.12', 'the wait for a reply ends before it was sent', 'if (state.isSent) for', 'for'],
      [
        'P12.12',
        'a reply that is never sent is awaited for ever',
        'state.waiting.length > 0 && ',
        'false && ',
      ],
      [
        'P12.12',
        'a reply whose function returns nothing is sent empty',
        'result === undefined ?',
        'false ?',
      ],
      ['P8.2', 'a reply that was sent is refused', ' || state.isSent', ''],
      ['P8.2', 'every FencedError of a reply is a refusal', 'if (error.wroteNothing) ', ''],
    ],
  },
  {
    file: 'unary.ts',
    tests: ['./promise'],
    edits: [
      [
        'P8.2',
        "another server's refusal is passed on",
        ' && readNotLeader(error) === undefined',
        '',
      ],
      ['P8.2', 'every FencedError is a refusal in gRPC', 'if (error.wroteNothing)', 'if (true)'],
    ],
  },
  {
    file: 'leader-guard.ts',
    tests: ['./promise'],
    edits: [
      [
        'P8.1',
        'a guard without an elector admits calls',
        'if (isMeant && own !== undefined &&',
        'if (isMeant && (own !== undefined || !this.#candidacy) &&',
      ],
      ['P8.2', 'every FencedError of a function is a refusal', ' && error.wroteNothing', ''],
    ],
  },
  {
    file: 'middleware.ts',
    tests: ['./hand-over'],
    edits: [
      ['P12.3', 'an end that was looked up early is missed', 'response instanceof Stream', 'false'],
    ],
  },
];
