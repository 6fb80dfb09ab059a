/** Edits that break the rules of the client. */
import { editsOf } from './edits-of.mjs';

const deployment = ['packages/client/src/discovery/deployment'];
const recovery = ['packages/client/src/discovery/recovery'];
const simulation = ['packages/simulator/src/clients/clients-scenario'];
const cost = ['packages/client/src/discovery/cost'];

export const client = [
  editsOf('packages/client/src/work/confirm.ts', recovery, [
    ['P5.10', 'verify waits for a former elector', 'signal: wanted.signal', 'signal: call.signal'],
  ]),
  editsOf('packages/client/src/discovery/second-opinions.ts', recovery, [
    ['P5.10', 'second opinions pass over the seeds', 'seed ?? elector', 'elector'],
    [
      'P13.4',
      'an election stays on an elector beside one on a node',
      'doubted ?? atHome',
      'doubted',
    ],
  ]),
  // Three faults of a release, which the simulation has to find by itself.
  editsOf('packages/client/src/discovery/member-lists.ts', simulation, [
    [
      'P5.10',
      'simulated: only departed members are asked to confirm',
      'last === undefined',
      'last === undefined || last === namedBy',
    ],
  ]),
  editsOf('packages/client/src/discovery/search.ts', simulation, [
    [
      'P5.10',
      'simulated: a seed that is back is not asked',
      'if (seed !== undefined)',
      'if (false)',
    ],
  ]),
  editsOf('packages/client/src/call/call.ts', simulation, [
    ['P5.2', 'simulated: a wait outlasts its call', 'resolve(undefined);', ''],
  ]),
  editsOf('packages/client/src/discovery/watch-keeper.ts', recovery, [
    ['P5.10', 'failed searches delay a better watch', '!isReopened || ', ''],
    ['P13.2', 'an election stays at the former home', 'isNode && watch.endpoint !== home', 'false'],
  ]),
  editsOf('packages/client/src/discovery/search.ts', recovery, [
    ['P5.10', 'a seed waits for its turn', 'this.#seedAfterFailure() ?? ', ''],
    ['P13.2', 'redirects open any number of connections', ' || !isAffordable(hint)', ''],
  ]),
  editsOf('packages/client/src/discovery/member-lists.ts', recovery, [
    ['P5.10', 'an ejected home confirms nothing', ' || namedBy === endpoints.home', ''],
    [
      'P5.10',
      'a confirmation waits for a member that was left',
      'isStale && waiting.endpoint !== endpoint',
      'false',
    ],
  ]),
  editsOf('packages/client/src/discovery/monitor.ts', recovery, [
    [
      'P13.2',
      'the channels of failed searches keep dialling',
      'transport.keepOnly?.([...endpoints.seeds, ...endpoints.standing]);',
      '',
    ],
  ]),
  editsOf('packages/client/src/work/work.ts', recovery, [
    [
      'P2.3',
      'work gets the renewal from before its wait',
      ') return awaitListing(followed, call, unlisted, leader);',
      ' && (await awaitListing(followed, call, unlisted, leader)) === retry) return retry;',
    ],
  ]),
  editsOf('packages/client/src/discovery/second-opinions.ts', recovery, [
    [
      'P13.2',
      'the connections of a search stay open',
      'behind.\n    transport.keepOnly?.(endpoints.standing);',
      'behind.',
    ],
  ]),
  editsOf('packages/client/src/base/clock.ts', cost, [
    ['P13.3', "a client's own pause counts against its node", 'lateMs < lateAfterMs ||', 'true ||'],
  ]),
  editsOf('packages/client/src/work/work.ts', cost, [
    [
      'P12.4',
      "a client's own pause aborts a call that has its answer",
      'startPatientTimer(this.#followed.parts.clock, stepMs, next)',
      'this.#followed.parts.clock.startTimer(stepMs, next)',
    ],
  ]),
  editsOf('packages/client/src/discovery/second-opinions.ts', cost, [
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
  ]),
  editsOf('packages/client/src/discovery/pace.ts', cost, [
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
  ]),
  editsOf('packages/client/src/discovery/watch-keeper.ts', cost, [
    [
      'P13.4',
      'a client stays on an elector',
      'isNodeForElector && isAsGood(found, watch)',
      'false',
    ],
  ]),
  editsOf('packages/client/src/discovery/member-lists.ts', deployment, [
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
  ]),
  editsOf('packages/client/src/discovery/search.ts', deployment, [
    ['P13.2', 'a seed that is back is not asked', 'if (seed !== undefined)', 'if (false)'],
  ]),
  editsOf('packages/client/src/call/call.ts', deployment, [
    ['P5.2', 'a wait outlasts its call', 'resolve(undefined);', ''],
  ]),
  editsOf(
    'packages/client/src/leader/signs-of-life.ts',
    ['packages/client/src/http/last-answer', 'packages/client/src/grpc-native/hand-over'],
    [
      ['P5.8', 'a hand-over aborts a POST', ' || atMs < signs.validUntilMs', ''],
      ['P5.8', 'missed renewals abort a POST', ' || !seesRenewals', ''],
      ['P5.8', 'a POST waits for a silent leader', ' && isAlive ?', ' ?'],
      ['P5.8', 'a late retraction is a sign of life', ' && issuedMs < before.validUntilMs', ''],
      ['P5.8', 'a POST waits for a hung service', 'signs.hasFailedCheck === true || ', ''],
      [
        'P5.11',
        'a stub waits for ever',
        'retractedAtMs + defaults.timeoutMs',
        'retractedAtMs + 1e9',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/work/work.ts',
    ['packages/client/src/discovery/deployment'],
    [
      [
        'P5.9',
        'a POST goes to a leader that is leaving',
        '!idempotent && isLeaving',
        'false && isLeaving',
      ],
      ['P5.9', 'a hint overrules a working watch', ' || monitor.seesRenewals ||', ' ||'],
    ],
  ),
  editsOf(
    'packages/client/src/leader/belief.ts',
    ['packages/client/src/leader/forward-only'],
    [
      [
        'P2.3',
        'a client accepts an older record',
        "if (!isSameChange(sealed.record.version, known)) return 'older';\n      this.#confirmedAtMs = receivedAtMs;\n      return 'same';",
        "if (isSameChange(sealed.record.version, known)) return 'same';",
      ],
    ],
  ),
  editsOf(
    'packages/client/src/leader/belief.ts',
    ['packages/client/src/client'],
    [['P4.2', 'a client serves an expired record', 'age >= record.validityMs && ', 'false && ']],
  ),
  editsOf(
    'packages/client/src/leader/belief.ts',
    ['packages/client/src/leader/trusted-keys'],
    [['P7.4', 'a client checks no signature', 'trust?.objectionTo(sealed)', 'undefined']],
  ),
  editsOf(
    'packages/client/src/followed-election.ts',
    ['packages/client/src/leader/trusted-keys'],
    [['P2.6', 'a client keeps the record of a removed key', 'belief.recheckTrust();', '']],
  ),
  editsOf(
    'packages/client/src/discovery/node-watch.ts',
    ['packages/client/src/leader/leader-watch'],
    [
      [
        'P4.4',
        'a client stays with a silent node',
        'Math.min(tuning.silenceMaxMs, silenceMs)',
        '1e9',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/call/retry-policy.ts',
    ['packages/client/src/call/retry-policy'],
    [
      [
        'P5.1',
        'a call follows any number of hints',
        'this.#log.redirects < clientLimits.redirectsMax',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/call/call.ts',
    ['packages/client/src/call/time-limit'],
    [
      [
        'P5.2',
        'a call outlasts its deadline',
        'Math.max(1, this.limit.leftMs(nowMs))',
        '1_000 + this.limit.leftMs(nowMs)',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/work/work.ts',
    ['packages/client/src/work/work-refusals'],
    [['P5.3', 'work that may have run is repeated', 'mayHaveRun && !idempotent && ', 'false && ']],
  ),
  editsOf(
    'packages/client/src/work/work.ts',
    ['packages/client/src/grpc/grpc-work-failure'],
    [
      [
        'P5.3',
        'a refusal about another election repeats the work',
        '(failure.election ?? name) === name',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/call/peers.ts',
    ['packages/client/src/work/work-refusals'],
    [
      [
        'P5.3',
        'a refusal from another address repeats the work',
        'if (peers.length === 0 || server === undefined) return false;',
        'if (peers.length === 0 || server === undefined) return true;',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/grpc-native/connection-probe.ts',
    ['packages/client/src/grpc-native/connection-probe'],
    [
      [
        'P6.6',
        'a stub keeps a dead connection',
        'if (isSilent && this.#wasSilent) this.#ping();',
        '',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/fetch.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.5',
        'a request that was sent counts as not sent',
        'new RequestFailure(lost, error)',
        'new RequestFailure(notSent, error)',
      ],
      [
        'P5.5',
        'a failure behind a redirect hides that the first request ran',
        'throw afterWorkRan(error);',
        'throw error;',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/request.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.5',
        'every method counts as idempotent',
        'idempotent ?? idempotentMethod.test(verb)',
        'idempotent ?? true',
      ],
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
  ),
  editsOf(
    'packages/client/src/http/replay-body.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.5',
        'a stream that fails is sent as complete',
        '      throw error;',
        '      return undefined;',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/body.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.6',
        'fetch repeats bytes that the caller has changed',
        'body.byteLength).slice()',
        'body.byteLength)',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/grpc-native/kept-message.ts',
    ['packages/client/src/grpc-native/kept-message'],
    [
      [
        'P5.6',
        "a stub keeps the serializer's buffer",
        'Buffer.from(this.#method.requestSerialize(message))',
        'this.#method.requestSerialize(message)',
      ],
      ['P5.6', 'a later interceptor gets a message that was changed', 'this.#isLate = true;', ''],
    ],
  ),
  editsOf(
    'packages/client/src/grpc-native/stub-call.ts',
    [
      'packages/client/src/grpc-native/kept-message',
      'packages/client/src/grpc-native/leader-streams',
    ],
    [
      [
        'P5.6',
        "a stub keeps the caller's metadata",
        'this.#metadata = metadata.clone();',
        'this.#metadata = metadata;',
      ],
      [
        'P5.4',
        'a stream is repeated although its first messages are gone',
        ' && this.#messages.canReplay',
        '',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/call/time-limit.ts',
    ['packages/client/src/call/time-limit'],
    [
      [
        'P5.7',
        'a hand-over extends a limit that the user has set',
        'givenMs ?? handOverTuning.timeoutMaxMs',
        'handOverTuning.timeoutMaxMs',
      ],
      ['P5.7', 'any refusal extends the limit', 'refusal.epoch === epoch && ', ''],
    ],
  ),
  editsOf(
    'packages/client/src/work/work.ts',
    ['packages/client/src/work/work'],
    [
      [
        'P12.3',
        'the news of a successor aborts a call that is being answered',
        'if (rules.idempotent) this.#abort',
        'if (true) this.#abort',
      ],
    ],
  ),
].flat();
