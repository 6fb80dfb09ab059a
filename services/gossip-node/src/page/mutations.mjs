/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'cluster-watch.ts',
    tests: ['./overview'],
    edits: [
      ['P9.8', 'an old look still counts', 'nowMs < this.#dueMs + graceMs', 'true'],
      ['P9.8', 'each reader asks the electors', '!this.#isLooking && nowMs >= this.#dueMs', 'true'],
    ],
  },
  {
    file: 'news-count.ts',
    tests: ['./overview'],
    edits: [
      ['P9.8', 'a count of the former leader stands', ' heldEpoch, live,', ' live,'],
      ['P9.8', 'the members are counted only once', 'startMs + restMs;', 'Infinity;'],
      ['P9.8', 'a large fleet is counted as often', 'everyMs.perMember * live', '0'],
    ],
  },
];
