/** The summary of a test run: the times of its files, the tests that were skipped or failed, and its totals. */
import { relative } from 'node:path';
import { isTestFile } from './test-progress.mjs';
import { isAllowedSkip } from './test-skips.mjs';

const SLOWEST_FILES = 10;

export class TestSummary {
  hasFailed = false;
  #isCi;
  #repeat;
  #listsAllFiles;
  #totals = new Map();
  #skipped = new Set();
  /** For each test that has failed, the first line of each of its errors. */
  #failures = new Map();
  #secondsByFile = new Map();

  /**
   * @param {object} options
   * @param {boolean} options.isCi In CI, a skipped test is a failure unless `test-skips.mjs` lists it.
   * @param {boolean} [options.isVerbose] Lists the time of every file, as in CI.
   * @param {number} [options.repeat] How often each file runs.
   */
  constructor({ isCi, isVerbose = false, repeat = 1 }) {
    this.#listsAllFiles = isCi || isVerbose;
    this.#isCi = isCi;
    this.#repeat = repeat;
  }

  /** Passes on the events of one `run` of `node:test`, except its totals. */
  async *record(events) {
    for await (const event of events) {
      const { details, file, message, name, skip, todo } = event.data;
      if (event.type === 'test:fail') this.#fail(event.data);
      if (event.type === 'test:pass' && (skip ?? todo ?? false) !== false) {
        const reason =
          [skip, todo].find((each) => each?.length > 0) ?? 'NOT RUN, and no reason is given';
        this.skip({ file: file ?? '', name, reason });
      }
      if (event.type === 'test:complete' && isTestFile(name)) {
        this.#secondsByFile.set(relative('.', name), details.duration_ms / 1000);
      }
      // The totals belong to no file. Nor does an error that comes after the end of its test.
      if (event.type === 'test:diagnostic' && file === undefined && /^\w+ [\d.]+$/.test(message)) {
        const [total, count] = message.split(' ');
        this.#totals.set(total, (this.#totals.get(total) ?? 0) + Number(count));
      } else {
        yield event;
      }
    }
  }

  /** @param {{ file: string, name: string, reason: string }} test */
  skip(test) {
    const isFailure = this.#isCi && !isAllowedSkip(test);
    this.hasFailed ||= isFailure;
    const verdict = isFailure ? 'FAILED, scripts/test-skips.mjs does not allow this: ' : '';
    this.#skipped.add(`${verdict}${test.reason}: ${test.name}`);
  }

  #fail({ details: { error }, file = '', name }) {
    this.hasFailed = true;
    if (error.failureType === 'subtestsFailed') return;
    const test = `${relative('.', file)}: ${name}`;
    const [reason] = String(error.cause?.message ?? error.message).split('\n');
    this.#failures.set(test, [...(this.#failures.get(test) ?? []), reason]);
  }

  lines() {
    const failures = [...this.#failures].flatMap(([test, reasons]) => [
      `failed ${reasons.length} of ${this.#repeat} times: ${test}`,
      ...Array.from(new Set(reasons), (reason) => `    ${reason}`),
    ]);
    const times = [...this.#secondsByFile]
      .sort(([, a], [, b]) => b - a)
      .slice(0, this.#listsAllFiles ? Infinity : SLOWEST_FILES)
      .map(([file, seconds]) => `${seconds.toFixed(1).padStart(7)} s  ${file}`);
    const heading = this.#listsAllFiles ? 'the time of each file:' : 'the slowest files:';
    return [
      ...(times.length > 1 ? [heading, ...times] : []),
      ...this.#skipped,
      ...failures,
      ...Array.from(this.#totals, (total) => total.join(' ')),
    ];
  }
}
