/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
const leaseTests = [
  './lease',
  '../../simulation/rules',
  '../../simulation/leases',
  '../../simulation/calls',
  '../../simulation/electors-scenario',
];

export const lists = [
  {
    file: 'wait-limit.ts',
    tests: ['../../simulation/planned-change', '../../simulation/electors-scenario'],
    edits: [
      [
        'P12.4',
        'every wait ends at the stop timeout',
        'isLimited ? stopTimeoutMs : waitMsMax',
        'stopTimeoutMs',
      ],
      ['P12.4', 'an explicit stop timeout is ignored', ': waitMsMax,', ': Infinity,'],
      ['P12.4', 'a closing elector waits without a limit', "ending === 'closing' || ", ''],
      ['P12.4', "the program's own call waits without a limit", ' || isOwn === true', ''],
      ['P12.4', 'a guarded call has no limit', "['call', ", '['],
      ['P12.4', 'a command has no limit', "'command', ", ''],
      ['P12.4', 'a promise is shown as endless', " || kind === 'promise'", ''],
      ['P12.4', 'a result has no limit', ", 'result']", ']'],
      ['P12.4', 'a run outlasts its finish timeout for ever', ' || finishMs !== undefined', ''],
      ['P12.4', 'an unhealthy leader waits without a limit', "ending === 'unhealthy' || ", ''],
      ['P12.4', 'a refused leader waits without a limit', " || ending === 'refused'", ''],
    ],
  },
  {
    file: 'hand-over-mode.ts',
    tests: ['../../simulation/planned-change'],
    edits: [
      [
        'P12.5',
        "the program's calls cut work by default",
        'graceful === false',
        'graceful !== true',
      ],
    ],
  },
  {
    file: 'lease.ts',
    tests: leaseTests,
    edits: [
      [
        'P1.1',
        'a late renewal counts',
        'if (!this.isHeld()) return false;\n    this.#extend',
        'this.#extend',
      ],
      [
        'P1.1',
        'tickets outlive their lease',
        'for (const ticket of [...this.#tickets]) ticket.end(ending);',
        '',
      ],
      ['P1.2', 'the deadline has no margin', ' - pace.marginMs(ttlMs)', ''],
      [
        'P4.3',
        'a lease is valid for its whole TTL at any time',
        'Math.max(0, Math.max(this.#endsAtMs, this.#pledgedUntilMs) - this.clock.nowMs())',
        'this.ttlMs',
      ],
    ],
  },
  {
    file: 'stream-ending.ts',
    tests: ['../guard/stream-ending'],
    edits: [
      [
        'P12.7',
        'messages reach the handler after the signal',
        'stream.mute(() => {',
        'void (() => {',
      ],
      [
        'P12.7',
        'a stream is cut before the last signal',
        ' || this.#lastSignal !== undefined) continue',
        ') continue',
      ],
      [
        'P12.7',
        'input overtakes a compressed goodbye',
        'if (!isCompressed(stream)) afterRealMs',
        'afterRealMs',
      ],
      [
        'P12.7',
        'input overtakes a goodbye at the last signal',
        'this.#abortLastSignal();\n      // An uncompressed',
        '// An uncompressed',
      ],
      [
        'P12.7',
        'goodbyes that queue in front of the pool are cut',
        'this.#compressedOutput() !== before',
        'false',
      ],
      [
        'P12.7',
        'a goodbye is cut while it is compressed',
        'isCompressingGoodbye?.() !== true',
        'cut !== undefined',
      ],
    ],
  },
  {
    file: 'stream-ending.ts',
    tests: ['./term'],
    edits: [
      ['P12.7', 'a stream that begins after the cut goes on', "this.#stage === 'cut'", 'false'],
    ],
  },
  {
    file: 'term.ts',
    tests: ['../guard/stream-ending'],
    edits: [
      [
        'P12.7',
        'a stream is cut before its goodbye',
        'this.streams.dismiss();',
        'this.streams.cut();',
      ],
      [
        'P12.7',
        'the key does not wait for the streams',
        'if (!this.streams.isEmpty)',
        'if (false)',
      ],
      [
        'P12.7',
        'a lost lease leaves time for a goodbye',
        'this.streams.cut();\n      this.#ending',
        'this.#ending',
      ],
      ['P12.4', 'streams outlast the stop timeout', 'Math.max(0, untilMs - clock.nowMs())', '1e9'],
    ],
  },
  {
    file: 'ticket.ts',
    tests: leaseTests,
    edits: [
      [
        'P1.1',
        'isLeader() relies on the timer',
        "this.#phase === 'leading' && this.lease.isHeld()",
        "this.#phase === 'leading'",
      ],
      [
        'P1.1',
        'a ticket begins to lead after the deadline',
        ' || !this.lease.isHeld()) return false;',
        ') return false;',
      ],
    ],
  },
  {
    file: 'term.ts',
    tests: ['../../simulation/planned-change', '../../simulation/electors-scenario'],
    edits: [
      ['P12.1', 'a run is not let finish', 'if (this.#work.has(isJobWork))', 'if (false)'],
      ['P12.1', "a run's own limit is ignored", 'this.#work.list(isRun)[0]?.finishMs ?? ', ''],
      [
        'P12.4',
        'a result is waited for without a limit',
        'if (limitMs === Infinity) {',
        'if (false) {',
      ],
      [
        'P12.4',
        'the shortest limit ends the wait for all work',
        'Promise.all(limitsMs',
        'Promise.race(limitsMs',
      ],
      [
        'P12.4',
        'a leader that hangs in a hand-over is not replaced',
        '|| !this.#isOverdue',
        '|| true',
      ],
      ['P12.4', 'a failed check cuts a shutdown short', "this.isEndingBy('closing') || ", ''],
      [
        'P12.4',
        'a failed check is hidden during its hand-over',
        " || this.isEndingBy('unhealthy')",
        '',
      ],
      ['P12.4', 'a short wait is reported', '&& this.#isOverdue && ', '&& '],
      ['P12.4', 'a long run is reported', "step === 'stopping' && ", ''],
      ['P12.4', 'a wait with a limit is reported', 'leftMs === Infinity && ', ''],
      [
        'P12.5',
        'a run that steps down is not waited for',
        ' && request.resolvesEarly !== true',
        '',
      ],
      ['P12.1', 'the result is not waited for', " || kind === 'result';", ';'],
      [
        'P12.2',
        'work is not told to stop',
        'this.#stopping.abort(this.ticket.endError(ending, reason));',
        '',
      ],
      [
        'P12.3',
        'work in progress is not waited for',
        'if (this.#work.has(isAwaited))',
        'if (false)',
      ],
      [
        'P12.3',
        'work in progress loses its leadership at step 2',
        'toLeadership(ticket, this.#ending.signal)',
        'toLeadership(ticket, this.#stopping.signal)',
      ],
      [
        'P12.4',
        'the wait has no limit',
        'clock.timeout(limitMs, cancelSignal)',
        'clock.timeout(1e9, cancelSignal)',
      ],
      ['P1.10', 'killed work is not waited for', 'if (this.#work.has(isKillable))', 'if (false)'],
      [
        'P12.3',
        'abandoned work is forgotten early',
        'Math.max(abandonedMs, stopTimeoutMs)',
        'stopTimeoutMs',
      ],
      ['P12.5', 'a run waits for itself', '? callingWork() :', '? undefined :'],
      ['P12.5', 'a run that has just returned is lost', 'return clock.sleep(0);', 'return;'],
      [
        'P12.5',
        'close() does not join a planned change',
        "this.isPlanned ? { ...mode, waitsFor: 'all' } : mode",
        'mode',
      ],
    ],
  },
];
