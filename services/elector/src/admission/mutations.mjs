/** Edits that break the rules of this folder. scripts/mutations.mjs explains their form. */
export const lists = [
  {
    file: 'eligibility.ts',
    tests: ['./eligibility'],
    edits: [
      [
        'P2.4',
        'an elector campaigns in a lost history',
        '(lineageLost ?? notAdmitted',
        '(notAdmitted',
      ],
      [
        'P1.13',
        'an elector that yields campaigns',
        ' ?? yielding) === undefined',
        ') === undefined',
      ],
    ],
  },
  {
    file: 'membership-check.ts',
    tests: ['./membership-check'],
    edits: [
      [
        'P1.13',
        'a refusal after the first look is ignored',
        'wasRefused || this.#nowMs() - this.#startedMs > probationMs',
        'true',
      ],
    ],
  },
  {
    file: 'pause-key.ts',
    tests: ['./pause-key'],
    edits: [
      [
        'K15',
        "a service takes another's pause",
        'services.some((each) => this.#isOwn(each))',
        'services.length > 0',
      ],
      [
        'K15',
        'a pause stays behind at the former id',
        'await this.#findFormer(others)',
        'undefined',
      ],
      [
        'K15',
        'a replica takes the pause of one that runs',
        ' && !(await isTaken(electionOf(shared)))',
        '',
      ],
    ],
  },
  {
    file: 'strangers.ts',
    tests: ['../../simulation/strangers'],
    edits: [
      ['P1.13', 'a stranger leads while it keeps its key', 'wouldLead || ', ''],
      ['P1.13', 'a stranger that was first stays', 'campaign.value.markAccepted();', ';'],
      ['P1.13', 'an accepted elector yields', '!isAccepted && rival', 'rival'],
      ['P1.13', 'an elector yields to nobody', 'isAccepted || others.length === 0', 'isAccepted'],
      [
        'P1.13',
        'an elector yields to a later stranger',
        'key.createRevision < ticket.epoch',
        'key',
      ],
    ],
  },
];
