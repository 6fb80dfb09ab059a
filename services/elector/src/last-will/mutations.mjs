/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'deadline.ts',
    tests: ['./deadline', './guardian'],
    edits: [
      ['P1.3', 'the guardian does not count suspensions', '(sources, since)', '(sources)'],
      ['P1.10', "the guardian's timer is late", 'if (leftMs > 0)', 'if (leftMs > -500)'],
    ],
  },
  {
    file: 'guardian.ts',
    isProgram: true,
    tests: ['./guardian'],
    edits: [
      [
        'P1.8',
        'the guardian skips the check of its parent',
        ' && (await diesInTime(will.pid))',
        '',
      ],
      [
        'P1.8',
        'a parent that outlives the wait counts as dead',
        'return process.ppid !== pid;',
        'return true;',
      ],
      ['P1.10', 'the lease is given back while the command runs', 'await endCommand(will)', 'true'],
      [
        'P1.10',
        'the command of a stopped process is not killed',
        'will.group?.leads === true',
        'false',
      ],
      [
        'P1.10',
        'the command of a dead process outlives the deadline',
        '=> -overdueMs(group.deadline)',
        '=> 500 - overdueMs(group.deadline)',
      ],
      ['P1.10', 'the notice of a dead process stays', 'await unmark(will.group);', ''],
      ['P1.10', 'the notice of a stopped process stays', 'void unmark(group);', ''],
    ],
  },
  {
    file: 'last-will.ts',
    tests: ['./last-will'],
    edits: [
      [
        'P1.8',
        'a guardian that was killed is not replaced',
        'this.#start();\n    }, pauseMs',
        '}, pauseMs',
      ],
    ],
  },
  {
    file: 'last-will.ts',
    tests: ['./guardian'],
    edits: [
      [
        'P1.10',
        "the guardian's deadline lies after the end of the lease",
        'untilMs - leaseClock.suspendedMs',
        'untilMs + 1_000 - leaseClock.suspendedMs',
      ],
      [
        'P1.3',
        'earlier suspensions postpone the deadline of the guardian',
        ' - leaseClock.suspendedMs',
        '',
      ],
      [
        'P1.10',
        'the guardian is not told of the command',
        'this.#group = group;\n    this.#sendWill();',
        'this.#group = group;',
      ],
    ],
  },
  {
    file: 'last-will.ts',
    tests: ['../run/runner'],
    edits: [
      ['P1.10', 'the sweeper is not told of the command', '?.watch(group)', '?.watch(undefined)'],
      ['P1.10', 'the sweeper does not wait for the guardian', '...(sweeper ? [sweeper] : [])', ''],
    ],
  },
  {
    file: 'sweeper.ts',
    tests: ['../run/confined.slow'],
    edits: [
      ['P1.10', 'the sweeper misses the program behind su', '[ "$uid" != "$above" ]', 'false'],
      ['P1.10', 'the sweeper kills an exempt helper', '[ "$uid" != "$above" ]', 'true'],
    ],
  },
  {
    file: 'stop-session.ts',
    tests: ['../run/stopping'],
    edits: [
      [
        'P12.10',
        'the workers of a pool get the signal',
        "passed !== 'none' && signalled.has(parent) && isShell(parent)",
        'true',
      ],
      ['P12.10', 'a clean-up gets the signal', ' || !(working.has(pid) || pid < 0)', ''],
      ['P12.10', 'a server behind a trap never gets the signal', 'isShell(parent)', 'false'],
      [
        'P12.10',
        'a later task counts as a clean-up',
        'if (!mayBeTold.has(pid)) for (const each of tree) working.add(each);',
        '',
      ],
      ['P12.10', 'a clean-up behind two traps gets the signal', '!mayBeTold.has(pid)', 'true'],
      ['P12.10', "only a script's clean-up is spared", '!lacksTermHandler(each)', 'hasTrap(each)'],
      ['P12.10', 'an earlier kill does not shorten the wait', 'usedMs + cutInMs()', 'wholeMs'],
      ['P12.10', 'a task without a handler is cut early', 'tree.every(lacksTermHandler)', 'false'],
    ],
  },
  {
    file: 'process-session.ts',
    tests: ['../run/confined.slow'],
    edits: [
      ['P1.10', 'an empty search ends the session', '...this.#findHiddenGroups(all, found)', ''],
      [
        'P12.10',
        'a hidden pool is signalled as a group',
        'canProcHide() ? this.#findHidden(visible) : []',
        '[]',
      ],
      [
        'P1.10',
        'zombies conceal a hidden process',
        "send(-group, 'SIGKILL');\n      return false;",
        'return false;',
      ],
      [
        'P1.10',
        'su is killed before its program is found',
        "'SIGSTOP');\n    try",
        "'SIGKILL');\n    try",
      ],
      ['P1.10', 'an exempt helper is adopted', '!haveOtherUsers(pid, parent.pid) || ', ''],
    ],
  },
  {
    file: 'process-session.ts',
    tests: ['./process-session'],
    edits: [
      [
        'P1.10',
        'only the group of the command is found',
        'stat.session === id || ((!isDaemon',
        'stat.group === id || ((false',
      ],
      [
        'P1.10',
        'a process that ends during the search hides its child',
        ' && !stats.includes(undefined)',
        '',
      ],
      [
        'P1.10',
        'a later session with the same number is killed',
        'startTicks !== undefined',
        'startTicks === 0',
      ],
    ],
  },
  {
    file: 'record-crash.ts',
    tests: ['./guardian'],
    edits: [
      ['P16.7', 'the leadership of any lease has crashed', 'revoked.includes(lease)', 'true'],
      ['P16.7', 'a crash replaces a recorded end', ' || open.end !== undefined', ''],
      ['P16.3', 'a leader took calls until it died', "'crashed', earliest,", "'crashed',"],
    ],
  },
  {
    file: 'revoke.ts',
    tests: ['./guardian'],
    edits: [
      [
        'P16.7',
        'a lease that had expired counts as revoked',
        'if (revoked.status === status.ok) member',
        'member',
      ],
    ],
  },
  {
    file: '../runtime.ts',
    tests: ['./last-will'],
    edits: [
      [
        'P16.7',
        'a crash is recorded in any number of elections',
        ' || elections.size > crashRecordsMax',
        '',
      ],
    ],
  },
];
