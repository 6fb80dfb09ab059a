/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'after-check.ts',
    tests: ['./after-check'],
    edits: [
      [
        'K1',
        'an extra pass gives no tolerance',
        'health.isHealthy && isTolerated',
        'health.isHealthy && health.hasStarted && isTolerated',
      ],
      ['K1', 'an extra pass ends the start', "health.hasStarted || result.kind === 'pass'", 'true'],
    ],
  },
];
