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
    file: 'version.ts',
    tests: ['./version'],
    edits: [
      ['P2.1', 'the order of versions ignores the lineage', 'a.lineage !== b.lineage', 'false'],
    ],
  },
  {
    file: 'member-state.ts',
    tests: ['./member-state'],
    edits: [
      [
        'P2.5',
        'a member that left comes back in the same generation',
        "Number(a.status === 'left') - Number(b.status === 'left') ||",
        '',
      ],
    ],
  },
];
