/**
 * Notifies systemd in the units of `deploy/systemd`, which turn this on with `HERALD_SYSTEMD=true`.
 * Other units are unaffected, because there the command of `herald run` may be the one that
 * notifies systemd.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { exitCodes } from './process-error.ts';

/** Extra time after the shutdown's own deadline, for writing the rest of the log and exiting. */
const stopMarginMs = 5_000;

export interface Unit {
  /**
   * Reports readiness to systemd. `systemctl start` then returns, and systemd may begin to send
   * reloads.
   */
  ready(): Promise<void>;
  /** Postpones systemd's SIGKILL if the options allow a longer shutdown than `TimeoutStopSec`. */
  stopsWithin(timeoutMs: number): Promise<void>;
  /**
   * Maps the exit code for systemd, which does not restart the unit after code 2 (bad options). If
   * the service was ready, its options were valid, so a 2 must come from the command that
   * `herald run` started. That 2 is reported as 1.
   */
  exitCodeFor(exitCode: number): number;
}

/**
 * Returns the systemd unit of this process, if it is one of Herald's units. Changes `env`, so that
 * no child process can notify systemd on behalf of the unit.
 */
export function claimUnit(env: NodeJS.ProcessEnv): Unit | undefined {
  if (env['HERALD_SYSTEMD'] !== 'true') return undefined;
  const socket = env['NOTIFY_SOCKET'];
  delete env['NOTIFY_SOCKET'];
  // The helper process of a last will compares this value with the pid of the leader that it
  // guards, to learn whether that leader is the unit's own process.
  env['HERALD_SYSTEMD'] = String(process.pid);
  const notify = async (state: string): Promise<void> => {
    if (socket === undefined) return;
    // Use the program `systemd-notify`, because Node has no Unix datagram sockets.
    const options = { env: { ...env, NOTIFY_SOCKET: socket } };
    await promisify(execFile)('systemd-notify', [state], options);
  };
  let wasReady = false;
  return {
    ready: () => {
      wasReady = true;
      return notify('READY=1');
    },
    stopsWithin: (timeoutMs) => notify(`EXTEND_TIMEOUT_USEC=${(timeoutMs + stopMarginMs) * 1_000}`),
    exitCodeFor: (exitCode) =>
      wasReady && exitCode === exitCodes.badConfiguration ? exitCodes.failed : exitCode,
  };
}
