/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'addresses.ts',
    tests: ['./dialling'],
    edits: [
      [
        'P6.8',
        'an address from etcd is dialled indefinitely',
        "entry[role === undefined ? 'isConfigured' : 'isInEtcd'] = false;",
        '',
      ],
    ],
  },
  {
    file: 'admission.ts',
    tests: ['./overlay'],
    edits: [
      [
        'P6.2',
        'a member accepts any number of links',
        "links.countInbound('up') - freed < room",
        'true',
      ],
    ],
  },
  {
    file: 'dialling.ts',
    tests: ['./dialling'],
    edits: [
      [
        'P14.2',
        'a busy member dials the dead as often',
        'lostShareIfBusy = 0.1',
        'lostShareIfBusy = 1',
      ],
      [
        'P14.2',
        'a late member dials all its links',
        'up >= enoughLinks && this.#context.lateness.isBusy(nowMs)',
        'false',
      ],
      [
        'P3.6',
        'an island does not probe its balancer',
        'balancer !== undefined && isDue(1)',
        'false',
      ],
    ],
  },
  {
    file: 'rounds.ts',
    tests: ['./rounds'],
    edits: [
      [
        'P14.3',
        'a round trip from an overload is kept',
        'link.clock.roundTripMs <= slowRoundTripMs',
        'true',
      ],
    ],
  },
  {
    file: 'rounds.ts',
    tests: ['./link-clock'],
    edits: [
      ['P4.1', 'the first record of a new link looks too young', 'clock.samples > 0', 'true'],
    ],
  },
  {
    file: 'rounds.ts',
    tests: ['./rounds', '../leader/repair'],
    edits: [
      ['P3.3', 'a round repairs no difference', 'frame.changes !== leaders.records.hash', 'false'],
      ['P6.2', 'a round goes to every link', '.slice(0, count)', '.slice(0, count * 99)'],
      [
        'P14.1',
        'a heartbeat waits for the round after it is due',
        'tuning.beatMs < this.#nextRoundMs',
        'tuning.beatMs < nowMs',
      ],
    ],
  },
];
