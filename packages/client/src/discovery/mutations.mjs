/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'member-lists.ts',
    tests: ['../leader/targets'],
    edits: [
      ['P13.4', 'a node confirms its own redirect', 'endpoints.seeds.includes(namedBy)', 'true'],
    ],
  },
  {
    file: 'next-request.ts',
    tests: ['./recovery'],
    edits: [
      [
        'P5.10',
        'members at their limit of watches get no lookup',
        "?.how === 'watch'",
        ' === null',
      ],
      ['P5.10', 'slow checks hold the seeds back', ' && !isSeedDue', ''],
      ['P5.10', 'an election waits although the home is back', '!isHomeBack && ', ''],
    ],
  },
  {
    file: 'monitor.ts',
    tests: ['./cost', './isolation'],
    edits: [
      ['P4.4', 'elections share the back-off for refused watches', 'pace.recordRefusal(nowMs)', ''],
      ['P13.2', 'each rejected answer costs a handshake', 'pace.refusedUntilMs', '0'],
    ],
  },
];
