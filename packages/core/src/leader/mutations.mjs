/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'tree.ts',
    tests: ['./tree', 'packages/simulator/src/leader-loss'],
    edits: [
      ['P3.9', "a leader's death leaves the tree in pieces", 'ledByPeer.length === 0', 'true'],
      ['P3.9', 'spare links stay for a whole lease', 'this.#pruneProvisional(nowMs);', ''],
      ['P3.9', 'the loss of any parent causes grafts', ' && held.hops === 1', ''],
      [
        'P3.9',
        'all lazy links are grafted',
        'Math.ceil(Math.log2(memberCount) / 2)',
        'memberCount',
      ],
      ['P3.9', 'many elections cross the spare links', 'records.hasBulkIssuer(held)', 'false'],
    ],
  },
  {
    file: '../engine.ts',
    tests: ['packages/simulator/src/leader-loss'],
    edits: [['P3.9', 'a replaced link causes grafts', "cause === 'lost' || hasLeft", 'true']],
  },
  {
    file: 'renewal-batcher.ts',
    tests: ['./renewal-batcher'],
    edits: [
      [
        'P4.3',
        "an aggregated copy replaces a record's validity",
        ' && validityOf(sealed) === validityOf(slot.held.sealed)',
        '',
      ],
    ],
  },
  {
    file: 'held-records.ts',
    tests: ['./held-records'],
    edits: [
      [
        'P2.6',
        'a late copy brings a forgotten election back',
        'held.ageAtApplyMs >= this.#forgetMs * (1 - retentionFractionMin)',
        'false',
      ],
    ],
  },
  {
    file: 'held-records.ts',
    tests: ['./leader-plane'],
    edits: [
      [
        'P2.2',
        'a member accepts an older record',
        '!isNewer(version, previous?.sealed.record.version)',
        'false',
      ],
    ],
  },
];
