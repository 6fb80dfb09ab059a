/** Finds the processes that launched this one and wait for it. If one of them ends first, it was killed. */
import { findProcess, processRuns } from './processes.ts';

const checkIntervalMs = 500;
/** The `&` of a background job, but not that of `&&` or `2>&1`. */
const backgroundJob = /(?<![&<>])&(?!&)/;

/**
 * The `npx` or `npm run` that runs this process in the foreground, and its shell. npm's variables cannot tell this,
 * because background jobs inherit them too.
 */
export async function npmLaunchers(): Promise<readonly number[]> {
  const parent = await findProcess(process.ppid);
  if (parent === undefined) return [];
  // Some shells replace themselves with their last command.
  if (parent.command.startsWith('npm ')) return [parent.pid];
  if (!/^\S*sh -c /.test(parent.command) || backgroundJob.test(parent.command)) return [];
  const npm = await findProcess(parent.parent);
  return npm?.command.startsWith('npm ') ? [parent.pid, npm.pid] : [];
}

/** The test runner, if this process is its worker. Jest and Vitest keep an IPC channel to theirs. */
export function testLaunchers(): readonly number[] {
  return process.env['NODE_TEST_CONTEXT'] !== undefined || process.connected ? [process.ppid] : [];
}

/** Calls `act` once when one of these processes has ended, unless `signal` aborts first. Keeps no process alive. */
export function whenAnyEnds(pids: readonly number[], signal: AbortSignal, act: () => void): void {
  if (pids.length === 0) return;
  const check = async (): Promise<void> => {
    // A failure of `ps` proves nothing, so the next check decides.
    const running = await Promise.all(pids.map((pid) => processRuns(pid).catch(() => true)));
    if (signal.aborted) return;
    if (running.includes(false)) act();
    else timer.refresh();
  };
  const timer = setTimeout(() => void check(), checkIntervalMs).unref();
  signal.addEventListener('abort', () => clearTimeout(timer), { once: true });
}
