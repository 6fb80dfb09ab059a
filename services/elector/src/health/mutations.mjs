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
  {
    file: 'health.ts',
    tests: ['packages/cli/src/secrets'],
    edits: [
      [
        'K12',
        "a check's error is public",
        'failedCheck(kind, what, full)',
        'failedCheck(kind, full)',
      ],
    ],
  },
  {
    file: '../service.ts',
    tests: ['packages/cli/src/secrets'],
    edits: [
      ['K12', 'a client counts as an operator', "role === 'operator' && ", ''],
      [
        'K12',
        "an insecure node serves a check's text",
        ' && call.metadata.get(publishesKey).length === 0',
        '',
      ],
    ],
  },
  {
    file: 'health.ts',
    tests: ['./health'],
    edits: [['K1', 'a result that is not ok passes', '.ok === false', '.ok === 0']],
  },
];
