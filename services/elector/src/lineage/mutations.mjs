/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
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
        'acceptUnlessBehindGossip(mark.lineage, last',
        'accept(read, mark.lineage, last',
      ],
    ],
  },
];
