/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'contact.ts',
    tests: ['./contact'],
    edits: [
      ['P10.4', 'a member has another id than its certificate', ' && nodeId === member.nodeId', ''],
    ],
  },
  {
    file: 'lateness.ts',
    tests: ['./members/failure-detector'],
    edits: [
      [
        'P14.6',
        "a member's own backlog counts as jitter",
        ' || nowMs - this.#wakeDueMs > busyMs',
        '',
      ],
    ],
  },
  {
    file: 'version.ts',
    tests: ['./version'],
    edits: [
      ['P2.1', 'the order of versions ignores the lineage', 'a.lineage !== b.lineage', 'false'],
    ],
  },
  {
    file: 'visible-text.ts',
    tests: ['packages/program/src/visible-text'],
    edits: [
      ['K6', 'control characters reach the terminal', 'text.replace(controls, escaped)', 'text'],
    ],
  },
];
