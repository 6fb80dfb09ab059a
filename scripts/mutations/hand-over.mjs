/** Edits that break the rules of planned changes, guards and commands that lead. */
import { editsOf, simulation, handOvers } from './edits-of.mjs';

export const handOver = [
  editsOf(
    'guard/interceptor.ts',
    ['packages/cli/src/user-code'],
    [
      [
        'P8.5',
        'a call passes if guards throws',
        'isForLeader(path) === false',
        '!isForLeader(path)',
      ],
    ],
  ),
  editsOf(
    'service.ts',
    ['service'],
    [
      [
        'P12.1',
        'StepDown makes an unplanned change',
        'handOver(why, { ...planned, cause }, to)',
        "handOver(why, { waitsFor: 'none' }, to)",
      ],
      [
        'P12.1',
        'SetPaused makes an unplanned change',
        'runtime.pause(by)',
        "runtime.pause(by, { waitsFor: 'none' })",
      ],
      [
        'P1.1',
        'a standby confirms that it leads',
        'own !== undefined && !isCallerAhead',
        '!isCallerAhead',
      ],
      [
        'P2.3',
        'a leader confirms although its caller knows a later one',
        ' && !isCallerAhead;',
        ';',
      ],
      ['K3', 'an order is logged without its operator', 'served, nameOf(call))', "served, '')"],
    ],
  ),
  editsOf(
    'elector.ts',
    ['service'],
    [
      [
        'P12.1',
        "a command's elector leaves in an unplanned change",
        'leave(planned)',
        "leave({ waitsFor: 'none' })",
      ],
      [
        'P12.1',
        "a program's elector stops in an unplanned change",
        '#close(planned)',
        "#close({ waitsFor: 'none' })",
      ],
      ['P12.5', 'pause() ignores graceful', 'modeOf(checkPauseNames(options))', 'ownMode(false)'],
      ['P12.5', 'close() ignores graceful', 'ownMode(graceful === true)', 'ownMode(false)'],
    ],
  ),
  editsOf(
    'hand-over/signals.ts',
    ['hand-over/signals'],
    [
      [
        'P12.3',
        'a signal cuts the work of a program',
        '(elector) => elector.stop()',
        '(elector) => elector.close()',
      ],
    ],
  ),
  editsOf(
    'command/elector-command.ts',
    ['hand-over/signals'],
    [
      [
        'P12.3',
        'a signal cuts the delay of herald elector',
        'await elector.leave();',
        'await elector.close();',
      ],
    ],
  ),
  editsOf(
    'command/run-command.ts',
    ['hand-over/signals'],
    [['P12.3', 'a signal kills the command of herald run', 'elector.leave()', 'elector.close()']],
  ),
  editsOf(
    'command/run-command.ts',
    ['run/runner'],
    [['P1.10', 'herald run has no guardian', 'lastWill: true', 'lastWill: false']],
  ),
  editsOf(
    'elector.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'the elector does not pass the command on to its last will',
        'this.#runtime.lastWill?.include(group);',
        '',
      ],
    ],
  ),
  editsOf(
    'command/elector-command.ts',
    ['integration-tests/src/last-will'],
    [
      [
        'P1.8',
        'herald elector ignores --last-will',
        '      lastWill,\n      health,',
        '      health,',
      ],
    ],
  ),
  editsOf(
    'last-will/last-will.ts',
    ['last-will/last-will'],
    [
      [
        'P1.8',
        'a guardian that was killed is not replaced',
        'this.#start();\n    }, this.#backoff',
        '}, this.#backoff',
      ],
    ],
  ),
  editsOf(
    'run/runner.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'the guardian is not told that a command on standby leads',
        'elector.includeInLastWill({ ...group.identity, leads: true, notice });',
        '',
      ],
      [
        'P1.10',
        'the guardian is not told of the file of --standby',
        'leads: true, notice }',
        'leads: true }',
      ],
      [
        'P1.10',
        'the guardian is not told that a command leads from its start',
        'leads: variables !== undefined',
        'leads: false',
      ],
      [
        'P1.10',
        "the lease is given back before the command's children have ended",
        'cleared.then(end, end);',
        "group.exited.addEventListener('abort', end);",
      ],
      [
        'P1.10',
        'the lease is given back before the file of --standby is gone',
        'await announced?.catch(() => undefined);',
        '',
      ],
      [
        'P1.10',
        'an unplanned change does not wait for the killed command',
        "term.begin('command', { kill })",
        "term.begin('command')",
      ],
      [
        'P1.10',
        'the command outlives a lost key',
        "held.signal.addEventListener('abort', kill, { signal: group.over });",
        '',
      ],
      [
        'P1.10',
        "a job's command is not bound to its leadership",
        'if (term !== undefined) bind(candidacy, term, group, cleared);',
        '',
      ],
    ],
  ),
  editsOf(
    'run/command-group.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'a command has ended while its children run',
        'while (this.#session.isAlive()) await pause(pollMs);',
        '',
      ],
      [
        'P1.10',
        'with "mixed" the children never get SIGTERM',
        "killMode === 'mixed' && !this.exited.aborted",
        "killMode === 'mixed'",
      ],
    ],
  ),
  editsOf(
    'run/command-check.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'a failed check gives the key up before the command has ended',
        'this.#failureCount++;',
        'this.#failureCount++; candidacy.reportHealth(problem);',
      ],
    ],
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/guard'],
    [
      [
        'P8.1',
        'guarded calls drop what the caller knows',
        '(caller) => this.check(caller)',
        '() => this.check()',
      ],
    ],
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/hand-over'],
    [
      [
        'P12.3',
        "the guard's calls are no work of the term",
        'term: () => termOf(candidacy)',
        'term: () => undefined',
      ],
    ],
  ),
  editsOf(
    'guard/middleware.ts',
    ['guard/hand-over'],
    [
      [
        'P8.2',
        'a refused HTTP request reaches its handler',
        '{ status, isDirect });\n      return;',
        '{ status, isDirect });',
      ],
    ],
  ),
  editsOf(
    'http/leader-route.ts',
    ['http/leader-route'],
    [
      [
        'P9.1',
        "an elector's refusal has status 200",
        'sendProblem(reply, 503,',
        'sendProblem(reply, 200,',
      ],
    ],
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/guard'],
    [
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
  ),
  editsOf(
    'guard/interceptor.ts',
    ['guard/guard'],
    [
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
  ),
  editsOf(
    'guard/guarded-call.ts',
    ['guard/hand-over'],
    [
      [
        'P12.3',
        'a hand-over does not wait for guarded calls',
        'if (term !== undefined) this.#awaited',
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
        'else term.abandon(work);',
        'else work.end();',
      ],
      ['P12.2', 'a hand-over waits for streams', 'this.#awaited?.work.end();', ''],
    ],
  ),
  editsOf(
    'guard/http-exchange.ts',
    ['guard/hand-over'],
    [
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
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/hand-over'],
    [
      [
        'P12.3',
        'the signal of handlers aborts while calls are waited for',
        '? term.held :',
        '? term.open :',
      ],
    ],
  ),
  editsOf(
    'hand-over/other-listeners.ts',
    ['hand-over/other-listeners'],
    [
      ['P12.6', "the signal cuts a program's own handler", "ofKind('unknown').length > 0", 'false'],
      [
        'P12.6',
        'a listener that has acted is called again',
        'isIdle(signal, listener, present)',
        'true',
      ],
      [
        'P12.6',
        'a listener that ignores the signal is taken to wait',
        '!isIdle(signal, listener, isWrapped ? [] : [raw])',
        'true',
      ],
      [
        'P12.6',
        "the clean-up of Prisma's hook is cut",
        '[handedOver, ...cleanUps]',
        '[handedOver]',
      ],
      [
        'P12.6',
        'the clean-up of a listener that counts is cut',
        ' && !continuesLater.test(source)',
        '',
      ],
      ['P12.6', 'the hand-over of an early Herald is cut', '!heralds.some(isListening)', 'true'],
    ],
  ),
  editsOf(
    'hand-over/linger.ts',
    ['hand-over/linger'],
    [
      ['P12.4', 'a former leader exits while it is called', ' || ended.some(isCalled)', ''],
      ['P12.4', 'a former leader exits right after a stall', '> stalledStepMs', '> Infinity'],
      [
        'P12.4',
        'a former leader exits before its successor is known',
        'successorWaitMs, hurry)',
        '0, hurry)',
      ],
    ],
  ),
  editsOf(
    'guard/fence.ts',
    ['guard/fence'],
    [
      ['P8.4', 'the fence ignores the lineage', 'first.lineage !== second.lineage', 'false'],
      [
        'P8.4',
        'the fence keeps its first token',
        'this.#highest = token;',
        'this.#highest ??= token;',
      ],
      ['P8.4', 'tokens are compared as they come', '[readToken(a), readToken(b)]', '[a, b]'],
    ],
  ),
  editsOf(
    'last-will/guardian.ts',
    ['last-will/guardian'],
    [
      ['P1.8', 'the guardian skips the check of its parent', ' && (await isDead(will.pid))', ''],
      [
        'P1.8',
        'a parent that outlives the wait counts as dead',
        'return process.ppid !== pid;',
        'return true;',
      ],
      ['P1.10', 'the lease is given back while the command runs', 'await isEnded(will)', 'true'],
      [
        'P1.10',
        'the command of a stopped process is not killed',
        'will.group?.leads === true',
        'false',
      ],
      [
        'P1.10',
        'the command of a dead process outlives the deadline',
        'overdueMs(group.deadline) < 0',
        'overdueMs(group.deadline) < 500',
      ],
      ['P1.10', 'the notice of a dead process stays', 'await unmark(will.group);', ''],
      ['P1.10', 'the notice of a stopped process stays', 'void unmark(group);', ''],
    ],
  ),
  editsOf(
    'last-will/process-session.ts',
    ['last-will/process-session'],
    [
      [
        'P1.10',
        'only the group of the command is found',
        'stat?.session === session',
        'stat?.group === session',
      ],
      [
        'P1.10',
        'a process that ends during the search hides its child',
        ' && !stats.includes(undefined)',
        '',
      ],
      [
        'P1.10',
        'a later session with the same number is killed',
        'startTicks !== undefined',
        'startTicks === 0',
      ],
    ],
  ),
  editsOf(
    'last-will/deadline.ts',
    ['last-will/deadline', 'last-will/guardian'],
    [
      ['P1.3', 'the guardian does not count suspensions', '(sources, since)', '(sources)'],
      ['P1.10', "the guardian's timer is late", 'if (leftMs > 0)', 'if (leftMs > -500)'],
    ],
  ),
  editsOf(
    'last-will/last-will.ts',
    ['last-will/guardian'],
    [
      [
        'P1.10',
        "the guardian's deadline lies after the end of the lease",
        'untilMs - systemClock.suspendedMs',
        'untilMs + 1_000 - systemClock.suspendedMs',
      ],
      [
        'P1.3',
        'earlier suspensions postpone the deadline of the guardian',
        ' - systemClock.suspendedMs',
        '',
      ],
      [
        'P1.10',
        'the guardian is not told of the command',
        'this.#group = group;\n    this.#sendWill();',
        'this.#group = group;',
      ],
    ],
  ),
  editsOf(
    'hand-over/signals.ts',
    ['create-elector'],
    [
      [
        'P1.7',
        'a signal ends the process without a step-down',
        '(elector) => elector.stop()',
        '() => undefined',
      ],
    ],
  ),
  editsOf('term/term.ts', handOvers, [
    ['P12.1', 'a run is not let finish', 'if (this.#work.has(isOfJob))', 'if (false)'],
    ['P12.1', "a run's own limit is ignored", 'this.#work.list(isRun)[0]?.finishMs ?? ', ''],
    ['P12.1', 'the result is not waited for', " || kind === 'result';", ';'],
    [
      'P12.2',
      'work is not told to stop',
      'this.#stopping.abort(this.ticket.endError(ending, reason));',
      '',
    ],
    ['P12.3', 'work in progress is not waited for', 'if (this.#work.has(isAwaited))', 'if (false)'],
    [
      'P12.3',
      'work in progress loses its leadership at step 2',
      'toLeadership(ticket, ticket.signal)',
      'toLeadership(ticket, this.#stopping.signal)',
    ],
    ['P12.4', 'the wait has no limit', 'clock.timeout(limitMs, over)', 'clock.timeout(1e9, over)'],
    ['P1.10', 'killed work is not waited for', 'if (this.#work.has(isKillable))', 'if (false)'],
    [
      'P12.3',
      'abandoned work is forgotten early',
      'Math.max(abandonedMs, stopTimeoutMs)',
      'stopTimeoutMs',
    ],
    ['P12.5', 'a run waits for itself', '? callingWork() :', '? undefined :'],
    ['P12.5', 'a run that has just returned is lost', 'return clock.sleep(0);', 'return;'],
  ]),
  editsOf('hand-over/leadership-loops.ts', handOvers, [
    [
      'P12.3',
      'the body of a loop is no work',
      'loop.term = term;',
      'loop.term = term; work.end();',
    ],
  ]),
  editsOf('term/term.ts', handOvers, [
    [
      'P12.5',
      'close() does not join a planned change',
      "this.isPlanned ? { ...mode, waitsFor: 'all' } : mode",
      'mode',
    ],
  ]),
  editsOf(
    'hand-over/hand-over.ts',
    [...simulation, 'hand-over/hand-over'],
    [
      [
        'P1.9',
        "the hand-over deletes without requiring the leader's key",
        'etcd.remove(key, leader)',
        "etcd.remove(key, { key: 'none', createRevision: 0n })",
      ],
    ],
  ),
].flat();
