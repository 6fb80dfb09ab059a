/** Edits that break the rules of the campaign and the history of etcd. */
import { editsOf, simulation, handOvers } from './edits-of.mjs';

const steadiness = ['simulation/steadiness'];

export const campaign = [
  editsOf('campaign/renewer.ts', simulation, [
    [
      'P1.1',
      'the deadline counts from the reply to the renewal',
      'this.#apply(sentAtMs, ttlMs',
      'this.#apply(clock.nowMs(), ttlMs',
    ],
    [
      'P1.2',
      'a renewal ignores the TTL that etcd returns',
      'this.#apply(sentAtMs, ttlMs',
      'this.#apply(sentAtMs, lease.ttlMs',
    ],
    [
      'P1.10',
      'the last will is given a later deadline',
      'this.#lease.untilMs, ',
      'this.#lease.untilMs + 1_000, ',
    ],
    [
      'P1.4',
      'a renewal counts although its read failed',
      'limits, this.#raftTerm),',
      'limits).then((got) => (this.#keys && this.#apply(sentAtMs, got.ttlMs, this.#keys), got)),',
    ],
    [
      'P13.8',
      'a takeover delays the renewal',
      '  void this.#renew();',
      'if (new Set(this.#parts.campaigns.map((each) => each.state)).size > 1) await clock.sleep(50); else void this.#renew();',
    ],
  ]),
  editsOf('campaign/renewer.ts', steadiness, [
    [
      'P1.4',
      'a keep-alive of a deposed Raft leader counts',
      'isEarlierTerm(raftTerm, keys.raftTerm)',
      'false',
    ],
    ['P15.2', 'an elector stays with a deposed Raft leader', 'limits, this.#raftTerm)', 'limits)'],
    ['P1.4', 'a renewal overlooks a lost key', '    this.endLostTickets();', ''],
    [
      'P15.1',
      'a renewal waits for the one before it',
      '  void this.#renew();',
      'await this.#renew();',
    ],
    [
      'P15.1',
      'a slow renewal is thrown away',
      'timeoutMs: lease.ttlMs',
      'timeoutMs: lease.ttlMs / 5',
    ],
    ['P6.1', 'standbys renew as often as leaders', '2 * ledCount >= campaigns.length', 'true'],
  ]),
  editsOf('campaign/own-keys.ts', steadiness, [
    ['P1.4', 'a new key hides a deleted one', 'last.count + created.length', 'last.count'],
  ]),
  editsOf('campaign/election-reader.ts', simulation, [
    [
      'P2.4',
      'a renewal counts although the gossip contradicts its read',
      'known.sequence > modRevision',
      'false',
    ],
  ]),
  editsOf('campaign/control-loop.ts', steadiness, [
    ['P1.4', 'a slow read overrules a later renewal', 'this.#renewer?.endLostTickets();', ''],
    ['P15.1', 'a standby that cannot read blocks the others', 'this.#withdrawIfUnread();', ''],
  ]),
  editsOf('etcd/session.ts', steadiness, [
    ['P15.2', 'a late call goes to no other endpoint', 'isRepeatable ? Infinity : 1', '1'],
    [
      'P15.2',
      'a renewal ignores callTimeoutMs',
      'this.#options.callTimeoutMs ?? Infinity',
      'Infinity',
    ],
    [
      'P15.3',
      'every call to a slow etcd is hedged',
      'this.#latencyMs + pace.hedgeMs',
      'pace.hedgeMs',
    ],
  ]),
  editsOf(
    'etcd/hedge.ts',
    ['etcd/hedge'],
    [
      [
        'P15.2',
        'endpoints are dialled in turn after a failure',
        'attempts.forEach(startNext)',
        'startNext()',
      ],
    ],
  ),
  editsOf('etcd/hedge.ts', steadiness, [
    ['P15.3', 'a pause of the process counts against etcd', 'turnsMin = 4', 'turnsMin = 1'],
  ]),
  editsOf(
    'etcd/sign-in.ts',
    ['simulation/tokens'],
    [
      [
        'P15.5',
        "one member's refusal discards the token",
        'if (!token.isProven && ',
        'this.#token = undefined;\n    if (!token.isProven && ',
      ],
      ['P15.5', 'each connection signs in', 'own === undefined && waitMs > 0', 'false'],
      [
        'P15.5',
        'a sign-in without an answer holds up the others',
        'lateMs = 2_000',
        'lateMs = 5_000',
      ],
      [
        'P15.5',
        'a sign-in that waits for an election in etcd is sent again',
        'lateMs = 2_000',
        'lateMs = 1_000',
      ],
      ['P15.5', 'the first sign-in holds up the others', 'former === undefined ? nowMs : ', ''],
      [
        'P15.6',
        'the other members forget the token',
        'keepAliveMs = 120_000',
        'keepAliveMs = 400_000',
      ],
      ['P15.6', 'each forgotten token costs a sign-in', 'repairMs = 900_000', 'repairMs = 0'],
    ],
  ),
  editsOf(
    'campaign/renewal-report.ts',
    ['campaign/renewal-report'],
    [
      ['P15.4', 'etcd is blamed for a blocked process', 'blockedMs >= notableMs', 'false'],
      ['P15.4', 'a pause hides a hanging etcd', 'waitedMs >= notableMs', 'false'],
      ['P15.4', 'a blocked process waits for etcd', ' && lateMs < notableMs', ''],
    ],
  ),
  editsOf(
    'campaign/decide.ts',
    ['campaign/decide'],
    [['P7.7', 'a foreign candidate is named as leader', ' || allowForeign || ', ' || true || ']],
  ),
  editsOf(
    'etcd/etcd.ts',
    ['etcd/etcd'],
    [['P6.1', 'leases wait behind other calls on one connection', "open('lease')", 'this.#data']],
  ),
  editsOf(
    'campaign/control-loop.ts',
    ['simulation/planned-change'],
    [['P5.8', 'every change retracts at once', 'if (campaign.hasFailedCheck) ', '']],
  ),
  editsOf(
    'etcd/edits.ts',
    ['etcd/edits', 'etcd/etcd'],
    [
      [
        'P1.5',
        'a creation overwrites a key that is there',
        "isAt(name, 'Create', 0n)",
        "isAt('none', 'Create', 0n)",
      ],
      [
        'P1.5',
        'a key that was changed since is deleted',
        "isAt(name, 'Mod', edit.key.modRevision)], deletion",
        "isAt('none', 'Mod', 0n)], deletion",
      ],
      ['P6.1', 'puts on a lease with many keys are not paced', 'existing + created]', 'existing]'],
    ],
  ),
  editsOf(
    'etcd/grpc-channel.ts',
    ['etcd/open-streams'],
    [['P15.3', 'a slow call closes the channels', 'host.resetAllServices = () => undefined;', '']],
  ),
  editsOf(
    'campaign/campaign.ts',
    ['simulation/calls'],
    [
      [
        'K1',
        'an unhealthy leader leads on',
        "this.#ticket?.end('unhealthy', problem.message, CheckError.causeOf(problem));",
        ';',
      ],
    ],
  ),
  editsOf(
    'term/lease.ts',
    ['term/lease', ...simulation],
    [
      [
        'P1.1',
        'isLeader() relies on the timer',
        "this.#phase === 'leading' && this.lease.isHeld()",
        "this.#phase === 'leading'",
      ],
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
      [
        'P1.1',
        'a ticket begins to lead after the deadline',
        ' || !this.lease.isHeld()) return false;',
        ') return false;',
      ],
      ['P1.2', 'the deadline has no margin', ' - pace.marginMs(ttlMs)', ''],
      [
        'P4.3',
        'a lease is valid for its whole TTL at any time',
        'Math.max(0, this.#endsAtMs - this.clock.nowMs())',
        'this.ttlMs',
      ],
    ],
  ),
  editsOf(
    'campaign/decide.ts',
    ['campaign/decide', ...simulation],
    [
      ['P1.4', 'the first standby leads too', 'position === 0 ?', 'position <= 1 ?'],
      [
        'P1.4',
        'a leader whose key is gone leads on',
        "if (position < 0) return [{ do: 'resign', why: 'key-lost' }];",
        '',
      ],
      ['P1.12', 'a candidate leads past a key without a lease', 'view.strays.length > 0', 'false'],
      ['P2.4', 'a key of an earlier lineage counts', 'view.lineage !== own.lineage', 'false'],
      [
        'P2.4',
        'an election that went back is accepted',
        'if (detail !== undefined) {',
        'if (false) {',
      ],
      [
        'P4.3',
        'a lease that etcd prolonged by itself is vouched for',
        "kind === 'herald' && !isRenewed",
        'false',
      ],
      [
        'P4.3',
        'a leader is vouched for with the whole TTL',
        'Math.min(remainingMs, limits',
        'Math.min(ttlMs, limits',
      ],
    ],
  ),
  editsOf(
    'campaign/election-cache.ts',
    ['campaign/election-cache', ...simulation],
    [
      ['P1.4', 'a missed deletion goes unnoticed', 'this.#known.size !== count', 'false'],
      [
        'P1.6',
        'deeper keys are candidates',
        "this.#elections.get(key.slice(0, key.lastIndexOf('/') + 1))",
        '[...this.#elections].find(([prefix]) => key.startsWith(prefix))?.[1]',
      ],
      ['P1.12', 'a key without a lease is a candidate', 'leaseId !== 0n', 'true'],
    ],
  ),
  editsOf(
    'campaign/candidate.ts',
    ['campaign/candidate', 'create-elector'],
    [['P1.6', 'clusters share their keys', '`${prefix}/${cluster}`', '`${prefix}/default`']],
  ),
  editsOf(
    'campaign/strangers.ts',
    ['campaign/strangers'],
    [
      ['P1.13', 'a stranger leads while it keeps its key', 'wouldLead || ', ''],
      ['P1.13', 'a stranger that was first stays', 'campaign.markAccepted();', ';'],
      ['P1.13', 'an accepted elector yields', '!isAccepted && rival', 'rival'],
      ['P1.13', 'an elector yields to nobody', 'isAccepted || others.length === 0', 'isAccepted'],
      [
        'P1.13',
        'an elector yields to a later stranger',
        'key.createRevision < ticket.epoch',
        'key',
      ],
    ],
  ),
  editsOf(
    'campaign/membership-check.ts',
    ['campaign/membership-check'],
    [
      [
        'P1.13',
        'a refusal after the first look is ignored',
        'wasRefused || this.#nowMs() - this.#startedMs > provingMs',
        'true',
      ],
    ],
  ),
  editsOf(
    'lineage/judge.ts',
    ['lineage/judge'],
    [
      ['P2.4', 'a revision that went back is accepted', 'revision < last.revision', 'false'],
      [
        'P2.4',
        'a restore under a new token is accepted',
        'mark.clusterId !== read.clusterId',
        'false',
      ],
      ['P2.4', 'an etcd behind the members is accepted', 'gossipRevision > revision', 'false'],
    ],
  ),
  editsOf('campaign/election-reader.ts', simulation, [
    [
      'P2.4',
      'a read that contradicts the gossip is not confirmed',
      'if (this.#contradictsGossip(read))',
      'if (false)',
    ],
    [
      'P4.3',
      'a vouched validity counts from the reply',
      '...life, askedAtMs,',
      '...life, askedAtMs: clock.nowMs(),',
    ],
  ]),
  editsOf('campaign/campaign.ts', handOvers, [
    ['P12.4', 'a failed check cuts a hand-over short', ' && !isHandingOver', ''],
  ]),
  editsOf(
    'etcd/etcd.ts',
    ['etcd/etcd', ...simulation],
    [
      [
        'P1.4',
        'reads are serializable',
        '{ compare: [], success, failure }',
        '{ compare: [], success: success.map((op) => ({ request_range: { ...op.request_range, serializable: true } })), failure }',
      ],
      [
        'P1.5',
        'a value is changed without its condition',
        '[condition], [{ request_put: put }]',
        '[], [{ request_put: put }]',
      ],
      ['P1.9', 'a key is removed without its condition', '[stands(other)]', '[]'],
      [
        'P2.4',
        'keys are created in an etcd with another mark',
        "[isAt(mark.key, 'Mod', mark.modRevision)],\n        toOperations",
        '[],\n        toOperations',
      ],
      [
        'P1.12',
        'an edit that etcd skipped is taken for done',
        '(is ? revision : undefined)',
        'revision',
      ],
      [
        'P2.4',
        'a single key is created in an etcd with another mark',
        "0n), isAt(mark.key, 'Mod', mark.modRevision)]",
        '0n)]',
      ],
      [
        'P2.4',
        'the mark is replaced without its condition',
        "[isAt(key, 'Mod', modRevision)]",
        '[]',
      ],
    ],
  ),
  editsOf(
    'etcd/lease-calls.ts',
    ['etcd/etcd', ...simulation],
    [
      [
        'P1.2',
        'a renewal counts for longer than etcd granted',
        'TTL: Number(TTL) }',
        'TTL: Number(TTL) > 0 ? Number(TTL) + 1 : 0 }',
      ],
      ['P1.2', "a proxy's answer to a renewal is trusted", 'TTL } = isProxy', 'TTL } = false'],
    ],
  ),
  editsOf('campaign/lease-keeper.ts', simulation, [
    [
      'P1.1',
      'the deadline counts from the reply to the grant',
      'new Lease(granted, sentAtMs, clock)',
      'new Lease(granted, clock.nowMs(), clock)',
    ],
  ]),
  editsOf(
    'campaign/control-loop.ts',
    [...simulation, 'campaign/set-aside'],
    [
      [
        'P1.4',
        'an election that cannot be read keeps its leader',
        'if (campaign !== undefined) this.#keeper.withdraw(campaign);',
        '',
      ],
      ['P1.11', 'a successor that gossip names is ignored', 'reconciler.endIfSucceeded();', ''],
      [
        'P1.11',
        'a lease that etcd has lost is kept',
        "this.#keeper.lease?.end('lease-lost');",
        ';',
      ],
      [
        'P1.13',
        'a refused elector stands',
        'return this.#membership.refusal === undefined;',
        'return true;',
      ],
      ['P1.13', 'a refused elector keeps its lease', "this.#keeper.lease?.end('refused');", ';'],
      [
        'P2.4',
        'a lease lasts into another history',
        "this.#keeper.lease?.end(isAccepted ? 'lineage-raised' : 'history-lost');",
        '',
      ],
    ],
  ),
  editsOf('campaign/reconciler.ts', simulation, [
    ['P4.3', 'a vouched validity counts from the reply', ' - ageMs;', ';'],
    [
      'P1.11',
      'a candidate begins to lead although its successor is known',
      'if (!this.#isSucceeded()) this',
      'this',
    ],
  ]),
  editsOf(
    'campaign/campaign.ts',
    [...simulation, 'lineage/remember'],
    [
      [
        'P4.3',
        'a record is valid for the whole TTL',
        'ticket.lease.validityMs()',
        'ticket.lease.ttlMs',
      ],
      [
        'P4.3',
        'a step-down is not published if etcd does not answer',
        'this.publisher.retract(this.#ticket.version, this.hasFailedCheck);',
        'return;',
      ],
      [
        'P2.4',
        'an epoch leads before the state folder holds it',
        ' || ticket === this.#unsavedTicket',
        '',
      ],
    ],
  ),
  editsOf('campaign/publisher.ts', simulation, [
    [
      'P2.4',
      'records are published after a loss of history',
      'if (history.refusal !== undefined) return;',
      '',
    ],
  ]),
  editsOf(
    'lineage/etcd-history.ts',
    [...simulation, 'lineage/etcd-history'],
    [
      [
        'P2.4',
        'a refusal ends without a higher lineage',
        'refusal !== undefined && !isRaised && !refusal.isElsewhere',
        'false',
      ],
      [
        'P2.4',
        'a stale read from before a raise is refused at once',
        'this.#refusal === undefined && verdict.lineage > this.lineage',
        'false',
      ],
      [
        'P2.4',
        'one stale read makes the loss final',
        'const isDoubtful = this.#isDoubtful(verdict);',
        'const isDoubtful = false;',
      ],
    ],
  ),
].flat();
