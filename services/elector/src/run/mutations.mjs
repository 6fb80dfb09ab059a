/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'watch-address.ts',
    tests: ['./watch-address'],
    edits: [
      [
        'K13',
        'silence counts as a refusal',
        "answer === 'refused' ?",
        "typeof answer === 'string' ?",
      ],
      ['K13', 'a command that drains is reported', ' || term.isHandingOver', ''],
      ['K13', 'a start has no end', ' && clock.nowMs() < startedByMs', ''],
      ['K13', "the leader's server under another name is a copy", 'there.ip === here.ip', 'false'],
      ['K13', "a leader's server on all addresses is a copy", '!there.isOnThisMachine', 'true'],
    ],
  },
  {
    file: 'failed-start.ts',
    tests: ['./failed-start'],
    edits: [
      ['K14', 'a late crash is a failed start', ' && ledMs < startsWithinMs', ''],
      ['K14', 'a restart forgets a failed start', 'void keepRecalling();\n  for', 'for'],
      [
        'K14',
        'leading does not end the report',
        "conditions.clear('FAILED_START', election)",
        'continue',
      ],
    ],
  },
  {
    file: 'command-check.ts',
    tests: ['./runner'],
    edits: [
      [
        'P1.10',
        'a failed check gives the key up before the command has ended',
        'this.#failureCount++;',
        'this.#failureCount++; candidacy.reportHealth(problem);',
        'a reported failure begins a hand-over too, which waits for the command (P12.4)',
      ],
      [
        'P9.9',
        'a command is ready before its first pass',
        "state === 'ready' || isUncheckable()",
        'true',
      ],
      [
        'P9.9',
        'a pass counts for later leaderships',
        '?.leadership === leadership &&',
        ' !== undefined &&',
      ],
    ],
  },
  {
    file: 'command-group.ts',
    tests: ['./runner'],
    edits: [
      [
        'P1.10',
        'a command has ended while its children run',
        'while (this.#session.isAlive()) await pause(pollMs);',
        '',
      ],
    ],
  },
  {
    file: 'command-group.ts',
    tests: ['./next-run'],
    edits: [['P11.2', 'a command runs if its gate is closed', '<&3 || exit 0;', '<&3;']],
  },
  {
    file: 'runner.ts',
    tests: ['./runner'],
    edits: [
      ['P1.10', 'a daemon is not looked for', 'endsDaemons: true', 'endsDaemons: false'],
      [
        'P1.10',
        'a command starts unguarded',
        'if (!elector.includeInLastWill(',
        'if (undefined === elector.includeInLastWill(',
      ],
      [
        'P1.10',
        'the guardian is not told that a command on standby leads',
        'elector.includeInLastWill({ ...group.identity, leads: true, notice });',
        '',
      ],
      [
        'P1.10',
        'the guardian is not told of the file of --standby',
        'leads: true, notice }',
        'leads: true }',
      ],
      [
        'P1.10',
        'the guardian is not told that a command leads from its start',
        'leads: variables !== undefined',
        'leads: false',
      ],
      [
        'P1.10',
        "the lease is given back before the command's children have ended",
        'cleared.then(end, end);',
        "group.exited.addEventListener('abort', end);",
      ],
      [
        'P1.10',
        'the lease is given back before the file of --standby is gone',
        'await announced?.catch(() => undefined);',
        '',
      ],
      [
        'P1.10',
        'an unplanned change does not wait for the killed command',
        "term.begin('command', { kill })",
        "term.begin('command')",
      ],
      [
        'P1.10',
        'the command outlives a lost key',
        "held.signal.addEventListener('abort', kill, { signal: group.over });",
        '',
      ],
      [
        'P1.10',
        "a job's command is not bound to its leadership",
        'if (term !== undefined) bind(candidacy, term, group, cleared);',
        '',
      ],
    ],
  },
  {
    file: 'next-run.ts',
    tests: ['packages/cli/src/secrets'],
    edits: [
      [
        'K12',
        "a missing command's name is stored",
        'return publicTextOf(problem);',
        'return problem.message;',
      ],
    ],
  },
  {
    file: 'watch-command.ts',
    tests: ['packages/cli/src/secrets'],
    edits: [
      [
        'K12',
        "a missing command's name is served",
        'text: publicTextOf(problem)',
        'text: fullText',
      ],
    ],
  },
];
