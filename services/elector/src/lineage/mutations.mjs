/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'tracker.ts',
    tests: ['../jobs/set-back'],
    edits: [
      [
        'P11.12',
        'a revision that has caught up hides a lost claim',
        'await this.#checkSavedWrite(first, before);',
        '',
      ],
    ],
  },
  {
    file: 'tracker.ts',
    tests: [
      '../../simulation/rules',
      '../../simulation/leases',
      '../../simulation/calls',
      '../../simulation/electors-scenario',
      './tracker',
    ],
    edits: [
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
        'const needsConfirmation = this.#needsConfirmation(verdict);',
        'const needsConfirmation = false;',
      ],
    ],
  },
  {
    file: 'judge.ts',
    tests: ['./judge'],
    edits: [
      ['P2.4', 'a revision that went back is accepted', 'revision < last.revision', 'false'],
      [
        'P2.4',
        'a restore under a new token is accepted',
        'mark.clusterId !== read.clusterId',
        'false',
      ],
      ['P2.4', 'an etcd behind the members is accepted', 'gossipRevision > revision', 'false'],
      [
        'P2.4',
        'a known etcd is not compared with the members',
        'acceptUnlessBehindGossip(mark, last',
        'accept(read, mark, last',
      ],
    ],
  },
  {
    file: 'tracker.ts',
    tests: ['../../simulation/stamps', '../command/init-cluster'],
    edits: [
      [
        'P2.4',
        'the stamp does not follow the clock',
        'stampAt(this.#options.clock.dayMs()) :',
        '0 :',
      ],
      ['P2.7', 'a slow clock lowers the stamp', '(this.#stamp.lineage, now,', '(now,'],
      [
        'P2.4',
        'stamps begin before the upgrade has ended',
        'this.#accepted?.installation !== undefined',
        'true',
      ],
      [
        'P2.4',
        'an elector with keys founds its cluster',
        'mayFound && judgeLineage',
        'judgeLineage',
      ],
      ['P2.4', 'a raise ends the upgrade', 'return mark.installation;', 'return 1;'],
      ['P2.4', 'a raise after a wipe ends the upgrade', '!isOlder && ', ''],
      ['P2.4', 'the addresses in a backup are dialled', 'return stamp < lineage;', 'return false;'],
      ['P2.8', 'a new key stays below a clock that is ahead', ', ...gossiped)', ')'],
      [
        'P2.8',
        'a raised cluster shares a stamp with its old etcd',
        'this.lineage ? 1 : 0',
        'this.lineage ? 0 : 0',
      ],
      ['P2.8', 'a stamp counts as a raise', '.map(unstamped)', '.map((each) => each.version)'],
    ],
  },
  {
    file: 'stamp.ts',
    tests: ['../../simulation/stamps'],
    edits: [
      ['P2.4', 'a raise does not follow the clock', 'Math.max(known, stampAt(dayMs))', 'known'],
    ],
  },
];
