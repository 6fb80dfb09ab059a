/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'credentials.ts',
    tests: ['./credentials'],
    edits: [
      ['K12', 'a URL keeps its password', ".replace(userInfo, '…@')", ''],
      ['K12', 'a URL keeps its token', ".replace(secretParameter, '$1…')", ''],
      ['K12', 'a private key stays', ".replace(privateKey, '$1…')", ''],
    ],
  },
  {
    file: 'thrown.ts',
    tests: ['./credentials'],
    edits: [['K7', 'a huge message is read whole', '8 * messageCharactersMax', 'Infinity']],
  },
];
