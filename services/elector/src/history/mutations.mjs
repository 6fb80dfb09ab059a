/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'entries.ts',
    tests: ['./list'],
    edits: [
      ['P16.1', 'the key grows without a limit', '.slice(-limits.leadershipsMax)', ''],
      ['P16.1', 'a later format is taken for this one', 'herald !== valueFormat || ', ''],
      ['P16.1', 'the fields of a later version are dropped', 'entry.stored ?? ', ''],
    ],
  },
  {
    file: 'list.ts',
    tests: ['./list'],
    edits: [
      ['P16.3', "the former leader's clock is trusted", 'Math.max(ms, seen?.heardMs ?? ms)', 'ms'],
      ['P16.3', 'a gap that nobody saw is exact', 'seen === undefined ? 0 : ', ''],
    ],
  },
  {
    file: 'readers.ts',
    tests: ['../../simulation/history'],
    edits: [
      ['P6.1', 'each reader of a history reads etcd', 'known !== undefined', 'false'],
      ['P6.1', 'reads of many histories are not limited', 'perSecond: 35', 'perSecond: 350'],
      ['P6.1', 'a pass over all histories waits', 'burst: limits.electionsMax', 'burst: 200'],
      ['P6.1', 'all histories are read at once', 'atOnceMax = 200', 'atOnceMax = 2_000'],
    ],
  },
  {
    file: 'sightings.ts',
    tests: ['../../simulation/history'],
    edits: [
      ['P16.2', 'a leader that lost its lease gave up in time', 'if (isLate) ', 'if (false) '],
      [
        'P16.3',
        'a vouched record is a sign of life',
        'record.issuer !== record.leader.id',
        'false',
      ],
    ],
  },
  {
    file: 'writer.ts',
    tests: ['../../simulation/history'],
    edits: [
      [
        'P16.1',
        'an unreadable value is replaced',
        ': readEntries(value);',
        ': (readEntries(value) ?? []);',
      ],
      ['P16.2', 'a takeover is counted before its cause is known', 'readAtMs < untilMs', 'false'],
      [
        'P16.2',
        'a leader that still runs gets no longer wait',
        'causeWaitsMax: 6',
        'causeWaitsMax: 1',
      ],
      ['P16.2', 'a leader that has left counts as vanished', " || fate === 'left'", ''],
      ['P16.2', 'a crash is counted only from the history', 'hasExpired || seen', 'seen'],
      ['P16.4', 'the history is written at once', 'delayMs: 300', 'delayMs: 1'],
      ['P16.4', 'a flapping leader writes each change', '!rounds.take(clock.nowMs())', 'false'],
      [
        'P16.4',
        'the read before a write is not checked',
        'lineageTracker.verify(() =>',
        '((read) => read())(() =>',
      ],
    ],
  },
];
