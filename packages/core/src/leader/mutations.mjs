/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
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
        'held.ageAtApplyMs >= this.#forgetMs * (1 - heldShareMin)',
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
