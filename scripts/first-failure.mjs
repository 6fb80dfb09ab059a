/** Reads the lines of a TAP report up to the end of its first failure. Returns undefined if no test fails. */
export async function readFirstFailure(lines) {
  let title;
  let details = '';
  for await (const line of lines) {
    if (title === undefined) title = /^\s*not ok \d+ - (.*)/.exec(line)?.[1];
    else if (line.trim() === '...') break;
    else details += `${line}\n`;
  }
  if (title === undefined) return undefined;
  return {
    title,
    // A misspelt name in an edit fails every test, and proves nothing.
    isBroken: /name: '(Reference|Syntax)Error'/.test(details),
    isTimeout: /timed out|TimeoutError|TIMED?_?OUT|DEADLINE_EXCEEDED|ABORT_ERR/.test(details),
  };
}
