/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
const tests = ['../../simulation/backers', '../../simulation/outages'];

export const lists = [
  {
    file: 'long-lease.ts',
    tests,
    edits: [
      [
        'P1.15',
        'a renewal needs no pulse',
        'etcd.renew(this.#granted.pulse,',
        'etcd.renew(this.#granted.long,',
      ],
      [
        'P1.15',
        'a renewal needs no long lease',
        'etcd.renew(this.#granted.long, limits, knownTerm),',
        "{ ...this.#granted.long, raftTerm: '0' },",
      ],
      [
        'P1.16',
        'one pledge is enough',
        'lacking === undefined && !list.isOpen',
        '[...answers.values()].some((each) => each.pledged) && !list.isOpen',
      ],
      [
        'P1.16',
        'pledges count although every elector may revoke',
        'lacking === undefined && !list.isOpen',
        'lacking === undefined',
      ],
      [
        'P1.16',
        'pledges count from their arrival',
        'Math.min(untilMs, limitMs)',
        'Math.min(clock.nowMs() + lease.ttlMs, limitMs)',
      ],
      ['P1.16', 'pledges outlast the long lease', 'Math.min(untilMs, limitMs)', 'untilMs'],
      [
        'P1.16',
        'the long lease has no margin',
        '(1 - usableShare) * this.#granted.long.ttlMs',
        '0',
      ],
      [
        'P1.17',
        'a round is judged by the backers at its start',
        'list.needed.keys().find(',
        'answers.keys().find(',
      ],
      [
        'P1.17',
        'the list changes while pledges count',
        'this.lease.isPledged || this.#isNaming',
        'this.#isNaming',
      ],
      [
        'P15.12',
        'an expired pulse cuts the work',
        '|| !this.lease.isPledged) throw error',
        '|| true) throw error',
      ],
    ],
  },
  {
    file: 'long-lease.ts',
    tests: ['./long-lease'],
    edits: [
      ['P1.15', 'a renewal reports the later Raft term', '? pulse : long;', '? long : pulse;'],
      [
        'P1.15',
        'a pulse may be lost without pledges',
        '|| !this.lease.isPledged) throw error',
        ') throw error',
      ],
    ],
  },
  {
    file: 'list.ts',
    tests,
    edits: [
      [
        'P1.17',
        'new backers are asked only once confirmed',
        'new Map([...this.needed, ...wanted])',
        'this.needed',
      ],
      [
        'P1.17',
        'former backers are dropped before the confirmation',
        'new Map([...this.needed, ...wanted])',
        'wanted',
      ],
      [
        'P1.17',
        'a list counts as empty only once confirmed',
        'this.isOpen ||= wanted.size === 0;',
        '',
      ],
      ['P1.17', 'the list is written without a condition', '[{ key, modRevision }]', '[]'],
      [
        'P15.11',
        'a leader without a standby empties its list at once',
        'nowMs < keptUntilMs',
        'false',
      ],
    ],
  },
  {
    file: 'survival.ts',
    tests,
    edits: [
      [
        'P1.1',
        'a long lease counts from the reply to the grant',
        '{ long, pulse }, sentAtMs,',
        '{ long, pulse }, clock.nowMs(),',
      ],
      [
        'P1.15',
        'keys are created before the pulse and the list',
        'await etcd.edit(created, mark);',
        'etcd.edit(created, mark).catch(() => undefined);',
      ],
      [
        'P1.19',
        'backers are named by id',
        'formatLeaseId(long.leaseId)',
        'campaigns[0].profile.id',
      ],
      ['P15.13', "the option is used behind etcd's proxy", 'if (isProxy)', 'if (false)'],
    ],
  },
  {
    file: 'backer.ts',
    tests,
    edits: [
      [
        'P1.18',
        'an elector revokes without being named',
        'peer.backers.includes(this.process)',
        'true',
      ],
      [
        'P1.18',
        'a backer ignores its pledge',
        'leaseId !== undefined && waitMs <= 0',
        'leaseId !== undefined',
      ],
      [
        'P1.18',
        'the pledge is awaited only after the read',
        'if (leaseId !== undefined && waitMs <= 0) await this.#revoke(leaseId);',
        'if (leaseId !== undefined) await clock.sleep(waitMs).then(() => etcd.revoke(leaseId));',
      ],
      [
        'P1.18',
        'the deciding read may be stale',
        'await this.#read(true);',
        'await this.#read(false);',
      ],
      [
        'P1.19',
        'a backer pledges during the deciding read',
        'if (this.livingHolderOf(leaseId) === undefined) return false;',
        '',
      ],
      ['P1.19', 'another process may answer for a backer', 'backer !== this.process || ', ''],
      [
        'P1.19',
        'a backer pledges after etcd has lost its history',
        ' || lineageTracker.accepted?.lineage !== this.#lineage',
        '',
      ],
    ],
  },
  {
    file: 'keys.ts',
    tests,
    edits: [
      [
        'P1.18',
        'a list that cannot be read counts as empty',
        'if (!Array.isArray(backers)) return undefined;',
        'if (!Array.isArray(backers)) return { process, backers: [] };',
      ],
    ],
  },
  {
    file: '../term/lease.ts',
    tests,
    edits: [
      [
        'P1.1',
        'a late pledge brings an ended lease back',
        'if (!this.isHeld()) return false;\n    this.#pledgedUntilMs',
        'this.#pledgedUntilMs',
      ],
    ],
  },
  {
    file: '../campaign/renewer.ts',
    tests,
    edits: [
      [
        'P1.16',
        'the guardian does not follow pledges',
        'forgetStallsBefore(nowMs);\n    this.#notifyObserver();',
        'forgetStallsBefore(nowMs);',
      ],
      ['P15.11', 'records do not follow pledges', 'await this.#publishIfDue(nowMs);', ''],
    ],
  },
  {
    file: '../campaign/vouching.ts',
    tests,
    edits: [['P15.11', 'a backer relies on its watch', 'longLeases?.look();', ';']],
  },
  {
    file: '../campaign/lease-keeper.ts',
    tests,
    edits: [
      [
        'P15.11',
        'a failed deletion ends a pledged lease',
        'this.#lease?.isPledged === true',
        'false',
      ],
    ],
  },
  {
    file: '../campaign/vouching.ts',
    tests,
    edits: [
      [
        'P4.3',
        'others vouch for the whole long lease',
        'longLeaseSeconds === undefined ?',
        'true ?',
      ],
    ],
  },
];
