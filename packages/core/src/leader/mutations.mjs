/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'gathering.ts',
    tests: ['./gathering'],
    edits: [
      [
        'P6.9',
        'a change waits',
        ' || !isSameChange(before.sealed.record.version, record.version)',
        '',
      ],
      [
        'P4.3',
        "an aggregated copy replaces a record's validity",
        ' && validityOf(sealed) === validityOf(slot.held.sealed)',
        '',
      ],
      ['P6.9', 'a late renewal waits', 'leftMs < record.validityMs / 2 || ', ''],
      ['P6.9', 'a retraction waits', ' || leftMs > validForMs(held, nowMs)', ''],
      [
        'P6.9',
        'ten services are gathered',
        'count > ungatheredIssuersMax',
        'count >= ungatheredIssuersMax',
      ],
      ['P6.9', 'a renewal waits for a lost root', 'onTheWay: 1 / 6', 'onTheWay: 1'],
      ['P6.9', 'waits add up over hops', 'nowMs - held.ageAtApplyMs + share', 'nowMs + share'],
    ],
  },
  {
    file: 'held-records.ts',
    tests: ['./held-records'],
    edits: [
      [
        'P3.5',
        'a record that seems old expires unasked',
        'lastCallShare = 0.05',
        'lastCallShare = -1',
      ],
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
      [
        'P4.2',
        'watchers are not told that a record is valid again',
        '!isChange && expiryMs(previous) <= held.appliedAtMs',
        'false',
      ],
    ],
  },
  {
    file: 'leader-plane.ts',
    tests: ['./leader-plane'],
    edits: [
      [
        'P4.1',
        'the time for which a member held a record does not count',
        'Math.min(ageMs(held, nowMs),',
        'Math.min(held.ageAtApplyMs,',
      ],
    ],
  },
  {
    file: 'pilot.ts',
    tests: ['./pilot'],
    edits: [
      ['P14.4', 'every election shapes the tree', 'election === this.#election', 'true'],
      ['P14.4', 'a pilot that is no longer renewed stays', ' && !isSilent', ''],
    ],
  },
  {
    file: 'record.ts',
    tests: ['./record'],
    edits: [
      [
        'P4.2',
        'an old record is valid for its whole validity',
        'record.validityMs - ageMs(held, nowMs)',
        'record.validityMs',
      ],
    ],
  },
  {
    file: 'repair.ts',
    tests: ['./repair'],
    edits: [
      [
        'P3.5',
        'a member that is several renewals behind waits for the tree',
        'version.renewal === before.renewal + 1',
        'true',
      ],
      [
        'P14.5',
        'a member that is far behind asks all links',
        'ownLatenessMs > treeGraceMs',
        'false',
      ],
      [
        'P14.5',
        'each digest brings the same renewal again',
        '!isSameChange(version, their)',
        'true',
      ],
    ],
  },
  {
    file: 'tree.ts',
    tests: ['packages/simulator/src/checks/checks'],
    edits: [
      [
        'P4.1',
        "a record ages by a round trip instead of its time in transit, under the simulator's checks",
        'link.clock.delayMs(frame.sentAtMs, nowMs)',
        'link.clock.roundTripMs',
      ],
    ],
  },
  {
    file: 'tree.ts',
    tests: ['packages/simulator/src/scenarios/small-fleet'],
    edits: [
      [
        'P4.1',
        'a record ages by a round trip instead of its time in transit, under the scenarios',
        'link.clock.delayMs(frame.sentAtMs, nowMs)',
        'link.clock.roundTripMs',
      ],
    ],
  },
  {
    file: 'tree.ts',
    tests: ['./tree'],
    edits: [
      ['P3.7', 'a deep member seeks no shortcut', 'hops <= usualHops(memberCount)', 'true'],
      ['P14.3', 'a late copy prunes no link', 'this.#plane.isEager(parent)', 'false'],
      [
        'P3.1',
        'news is not sent on eager links',
        'this.#plane.push(others, election, mode, nowMs);',
        '',
      ],
      [
        'P3.2',
        'a change is not sent on lazy links',
        "this.#plane.push(lacking, election, 'lazy', nowMs);",
        '',
      ],
    ],
  },
  {
    file: 'tree.ts',
    tests: ['../links/link-clock'],
    edits: [
      [
        'P4.1',
        "a record's time on its link does not count",
        'frame.ageMs + delayMs',
        'frame.ageMs',
      ],
    ],
  },
];
