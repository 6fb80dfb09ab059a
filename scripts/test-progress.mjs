/** Reduces the events of a test run to its progress, its failures with their output, and the summary. */

/** Often enough to show that the run is alive, and seldom enough for a log. */
const EVERY_MS = 10_000;

/** @param {{ fileCount: number, everyMs?: number }} options */
export async function* withoutPasses(events, { fileCount, everyMs = EVERY_MS }) {
  const counts = { files: 0, passed: 0, failed: 0 };
  /** Output is held back, and dropped if its suite passes. */
  const printed = [];
  let shownMs = performance.now();
  for await (const event of events) {
    const { type, data } = event;
    // A suite that fails only because its tests did would repeat their failures.
    const isOwnFailure =
      type === 'test:fail' && data.details.error.failureType !== 'subtestsFailed';
    // The summary belongs to no file. Node reports an error after the end of a test only as a diagnostic.
    const isNotice =
      type === 'test:diagnostic' &&
      (data.file === undefined || /^(Error|Warning):/.test(data.message));
    if (type === 'test:stdout' || type === 'test:stderr') printed.push(event);
    if (type === 'test:pass' && data.nesting === 0) printed.length = 0;
    if (type === 'test:fail') yield* printed.splice(0);
    if (isOwnFailure || isNotice) yield { type, data: { ...data, nesting: 0 } };
    if (type !== 'test:complete') continue;
    if (isTestFile(data.name)) counts.files++;
    else if (data.details.type !== 'suite') counts[data.details.passed ? 'passed' : 'failed']++;
    if (performance.now() - shownMs < everyMs) continue;
    shownMs = performance.now();
    const { failed, files, passed } = counts;
    const message = `${files} of ${fileCount} files are reported: ${passed} tests passed, ${failed} failed`;
    yield { type: 'test:diagnostic', data: { nesting: 0, message } };
  }
}

/** A process is named after its file, and so is each suite of a group. */
export function isTestFile(name) {
  return /^\S+\.test\.(ts|m?js)$/.test(name);
}
