/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'seed-names.ts',
    tests: ['./seed-names'],
    edits: [
      ['K8', 'a lone elector keeps to one family', 'this.#member.links().length === 0 || ', ''],
      [
        'K8',
        'linked nodes keep to one family',
        ' || this.#member.liveElectors().members.length === 0',
        '',
      ],
    ],
  },
  {
    file: 'member.ts',
    tests: ['./links/record-gate'],
    edits: [
      [
        'P7.5',
        'a member keeps the records of a removed key',
        'this.#records.isDistrusted(this.held(election))',
        'false',
      ],
    ],
  },
  {
    file: 'member.ts',
    tests: ['integration-tests/src/wiring/large-fleet'],
    edits: [
      [
        'P13.7',
        'one member is looked up in the list of all',
        'this.#memberLists.standing(nodeId, this.nowMs())',
        'this.members().members.find(({ contact }) => contact.nodeId === nodeId)?.facts',
      ],
    ],
  },
];
