/**
 * Notifies systemd in the units of `deploy/systemd`, which turn this on with `HERALD_SYSTEMD=true`.
 * Other units are unaffected, because there the command of `herald run` may be the one that
 * notifies systemd.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { exitCodes } from './process-error.ts';

/** For the log and the exit, after the shutdown's own deadline. */
const stopMarginMs = 5_000;

export interface Unit {
  /** Lets `systemctl start` return, and reloads begin. */
  ready(): Promise<void>;
  /** Postpones systemd's SIGKILL if the options allow a longer shutdown than `TimeoutStopSec`. */
  stopsWithin(timeoutMs: number): Promise<void>;
  /**
   * The unit is not restarted after exit code 2, which means bad options. A service that was ready
   * had valid options, so its 2 comes from the command of `herald run`, and is reported as 1.
   */
  exitCodeFor(exitCode: number): number;
}

/**
 * The unit of this process, if it is one of Herald's. Changes `env`, so that no child process can
 * notify systemd for the unit.
 */
export function claimUnit(env: NodeJS.ProcessEnv): Unit | undefined {
  if (env['HERALD_SYSTEMD'] !== 'true') return undefined;
  const socket = env['NOTIFY_SOCKET'];
  delete env['NOTIFY_SOCKET'];
  // The guardian of a last will compares this with the id of its leader.
  env['HERALD_SYSTEMD'] = String(process.pid);
  const notify = async (state: string): Promise<void> => {
    if (socket === undefined) return;
    // Node has no Unix datagram sockets.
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
