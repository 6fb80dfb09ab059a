/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
const simulationTests = [
  '../../simulation/rules',
  '../../simulation/leases',
  '../../simulation/calls',
  '../../simulation/electors-scenario',
];

export const lists = [
  {
    file: 'control-loop.ts',
    tests: ['../../simulation/return-of-etcd'],
    edits: [
      ['P15.10', 'an etcd that is away is also read', 'throw failure.error;', ';'],
      ['P15.10', 'any failed revocation stops the reads', ' && isEtcdAway(error)', ''],
    ],
  },
  {
    file: 'pass-timer.ts',
    tests: ['../../simulation/return-of-etcd'],
    edits: [['P15.10', 'all sign in at once', ' && !this.#context.etcd.needsSignIn', '']],
  },
  {
    file: '../etcd/session.ts',
    tests: ['../../simulation/return-of-etcd'],
    edits: [
      [
        'P15.10',
        'a password that etcd does not need slows the return',
        'Boolean(this.#signIn?.token?.text)',
        'Boolean(this.#signIn)',
      ],
    ],
  },
  {
    file: 'vouching.ts',
    tests: ['./decide', '../../simulation/takeover'],
    edits: [
      [
        'P4.3',
        'nobody vouches for a successor that has fallen silent',
        'expectedUntilMs > nowMs',
        'expectedUntilMs > 0',
      ],
      ['P4.3', 'a leader whose records arrive is vouched for', ' || expectedUntilMs > nowMs', ''],
    ],
  },
  {
    file: 'campaign.ts',
    tests: ['../../simulation/planned-change', '../../simulation/electors-scenario'],
    edits: [
      ['P12.4', 'an unfit leader does not wait', "waitsFor: 'all-but-runs'", "waitsFor: 'cleanup'"],
      [
        'P12.4',
        'an unfit leader goes on with its run',
        "waitsFor: 'all-but-runs'",
        "waitsFor: 'all'",
      ],
    ],
  },
  {
    file: 'campaign-health.ts',
    tests: ['../../simulation/planned-change', '../../simulation/electors-scenario'],
    edits: [
      [
        'P12.4',
        'a failed check cuts a hand-over short',
        ' && this.#campaign.term?.excusesHealth !== true',
        '',
      ],
    ],
  },
  {
    file: 'campaign.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
      '../lineage/remember',
    ],
    edits: [
      [
        'P4.3',
        'a record is valid for the whole TTL',
        'ticket.lease.validityMs()',
        'ticket.lease.ttlMs',
      ],
      [
        'P4.3',
        'a step-down is not published if etcd does not answer',
        'this.publisher.retract(this.#ticket.version, this.hasEndedByHang);',
        'return;',
      ],
    ],
  },
  {
    file: '../term/ticket.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
      '../lineage/remember',
    ],
    edits: [
      ['P2.4', 'an epoch leads before the state folder holds it', ' || this.#isHeldBack', ''],
    ],
  },
  {
    file: 'control-loop.ts',
    tests: ['../../simulation/rules'],
    edits: [
      [
        'P2.4',
        'the cache keeps its revisions after a raise',
        'if (isAccepted) cache.forgetRevisions();',
        '',
      ],
    ],
  },
  {
    file: 'control-loop.ts',
    tests: ['../../simulation/steadiness'],
    edits: [
      ['P1.4', 'a slow read overrules a later renewal', 'this.#renewer?.endLostTickets();', ''],
    ],
  },
  {
    file: 'control-loop.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
    ],
    edits: [
      [
        'P1.11',
        'a successor that gossip names is ignored',
        'return;\n        campaign.endIfSuccessorLeads();',
        'return;',
      ],
      [
        'P1.11',
        'a lease that etcd has lost is kept',
        "this.#keeper.lease?.end('lease-lost');",
        ';',
      ],
      [
        'P2.4',
        'a lease lasts into another history',
        "this.#keeper.lease?.end(isAccepted ? 'lineage-raised' : 'lineage-lost');",
        '',
      ],
    ],
  },
  {
    file: '../admission/admission.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
    ],
    edits: [['P1.13', 'a refused elector keeps its lease', "each.giveUp('refused');", ';']],
  },
  {
    file: '../admission/admission.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
    ],
    edits: [['P1.13', 'a refused elector stands', 'notAdmitted: this.#membership.check(),', '']],
  },
  {
    file: 'decide.ts',
    tests: ['./decide'],
    edits: [
      ['P7.7', 'a foreign candidate is named as leader', ' || allowForeign || ', ' || true || '],
    ],
  },
  {
    file: 'decide.ts',
    tests: [
      './decide',
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
    ],
    edits: [
      ['P1.4', 'the first standby leads too', 'position === 0 ?', 'position <= 1 ?'],
      [
        'P1.4',
        'a leader whose key is gone leads on',
        "if (position < 0) return [{ do: 'resign', why: 'key-lost' }];",
        '',
      ],
      ['P1.12', 'a candidate leads past a key without a lease', 'view.strays.length > 0', 'false'],
      ['P2.4', 'a key of an earlier lineage counts', 'view.lineage > own.lineage', 'false'],
      [
        'P2.4',
        'an election that went back is accepted',
        'if (before !== undefined && detail !== undefined) {',
        'if (false) {',
      ],
    ],
  },
  {
    file: 'vouching.ts',
    tests: ['./decide', ...simulationTests],
    edits: [
      ['P4.3', 'a vouched validity counts from the publishing', ' - answerAgeMs;', ';'],
      [
        'P4.3',
        'a vouched validity counts from the reply',
        '...lease, askedAtMs,',
        '...lease, askedAtMs: clock.nowMs(),',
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
  },
  {
    file: 'election-reader.ts',
    tests: simulationTests,
    edits: [
      [
        'P2.4',
        'a renewal counts although the gossip contradicts its read',
        'known.sequence > modRevision',
        'false',
      ],
      [
        'P2.4',
        'a read that contradicts the gossip is not confirmed',
        'if (this.#contradictsGossip(read))',
        'if (false)',
      ],
    ],
  },
  {
    file: 'lease-keeper.ts',
    tests: ['./other-users'],
    edits: [['P1.6', 'a key with a long name stops all elections', '!isTooLarge(error)', 'true']],
  },
  {
    file: 'lease-keeper.ts',
    tests: simulationTests,
    edits: [
      [
        'P1.1',
        'the deadline counts from the reply to the grant',
        '(ttlSeconds), sentAtMs, clock)',
        '(ttlSeconds), clock.nowMs(), clock)',
      ],
    ],
  },
  {
    file: 'election-reader.ts',
    tests: ['../../simulation/rules'],
    edits: [
      [
        'P1.4',
        "a renewal's read skips the check of history",
        'await lineageTracker.verify(() => this.#fetchNames(since, limits), limits)',
        '{ ...(await this.#fetchNames(since, limits)), lineage: 0 }',
      ],
    ],
  },
  {
    file: 'publisher.ts',
    tests: simulationTests,
    edits: [
      [
        'P2.4',
        'records are published after a loss of history',
        'if (lineageTracker.refusal !== undefined) return;',
        '',
      ],
    ],
  },
  {
    file: 'campaign.ts',
    tests: simulationTests,
    edits: [
      [
        'P1.11',
        'a candidate begins to lead although its successor is known',
        'hasSuccessor(ticket, record.version)',
        "ticket.phase === 'leading' && hasSuccessor(ticket, record.version)",
      ],
    ],
  },
  {
    file: 'renewer.ts',
    tests: simulationTests,
    edits: [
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
    ],
  },
  {
    file: 'renewer.ts',
    tests: ['./renewer', '../../simulation/steadiness'],
    edits: [
      ['P1.4', 'an older read replaces a newer one', '(this.#keys?.revision ?? 0n)', '0n'],
      [
        'P1.4',
        'a newer read is dropped',
        'keys.revision >= (this.#keys?.revision ?? 0n)',
        '!this.#keys',
      ],
      [
        'P1.4',
        'a keep-alive of a deposed Raft leader counts',
        'isEarlierTerm(raftTerm, keys.raftTerm)',
        'false',
      ],
      ['P1.4', 'a renewal overlooks a lost key', '    this.endLostTickets();', ''],
    ],
  },
  {
    file: 'lease-keeper.ts',
    tests: ['../../simulation/stamps'],
    edits: [
      ['P2.7', 'a key is created although the stamp has risen', '.length, stamp)', '.length)'],
    ],
  },
  {
    file: 'campaign.ts',
    tests: ['../command/init-cluster'],
    edits: [['P2.8', 'an outranked leader keeps its key', "this.giveUp('outranked')", '']],
  },
  {
    file: 'publisher.ts',
    tests: ['../command/init-cluster'],
    edits: [['P2.8', 'a record does not say what its stamp is', 'stampLead > 0', 'false']],
  },
  {
    file: 'decide.ts',
    tests: ['./decide'],
    edits: [
      [
        'P2.7',
        'a foreign key outranks its successor',
        'next === undefined ? stamp : (next.lineage ?? 0)',
        'stamp',
      ],
    ],
  },
  {
    file: 'campaign.ts',
    tests: ['../../simulation/history'],
    edits: [
      [
        'P16.2',
        'a loop ends before the shutdown is recorded',
        'await this.#context.recorder?.flush();',
        '',
      ],
    ],
  },
];
