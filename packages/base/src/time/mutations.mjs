/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'lease-clock.ts',
    tests: ['./lease-clock'],
    edits: [
      [
        'P1.3',
        'the clock does not count suspensions',
        'return monotonicMs + this.#suspendedMs;',
        'return monotonicMs;',
      ],
    ],
  },
];
