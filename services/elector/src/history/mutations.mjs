/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'writer.ts',
    tests: ['../command/conditions'],
    edits: [
      [
        'P16.6',
        'wiring: flapping is never judged',
        'this.#flapping.judge(election, unplannedChanges(entries, awaited));',
        '',
      ],
    ],
  },
  {
    file: 'entries.ts',
    tests: ['packages/cli/src/secrets'],
    edits: [
      ['K12', "an earlier release's check is public", "rest['public'] !== true", 'false'],
      ['K12', "an earlier release's step-down is public", '|step-down|', '|'],
      [
        'K12',
        'a stored reason keeps its password',
        'withoutCredentials(textIn(value))',
        'textIn(value)',
      ],
    ],
  },
  {
    file: 'list.ts',
    tests: ['./list'],
    edits: [
      ['P16.3', "a hand-over's refusals are no part of the gap", ' - refusedMs)', ')'],
      [
        'P16.3',
        'a successor that has yet to write has a gap',
        'next?.willRecord === true',
        'false',
      ],
      ['P16.3', 'a leader has vanished at once', 'changedAgoMs < settlesAfterMs', 'false'],
    ],
  },
];
