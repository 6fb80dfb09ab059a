/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'handshake.ts',
    tests: ['./installations'],
    edits: [['P6.11', 'installations merge', '!this.#belongsTo(installation)', 'false']],
  },
];
