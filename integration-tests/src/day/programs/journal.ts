/**
 * The records that callers and copies print, from which a day is judged.
 *
 * This folder is copied into a project that has only the packed packages, so it imports nothing else.
 */

export const election = 'payments';
export const callLimitMs = 10_000;

/** Something with a beginning and an end. Its kind and id identify it. */
export interface Activity {
  /**
   * A `call` is a caller's POST, and `work` is what a copy does for a call or in its loop. A `cron line` is one
   * `herald once`, and a `run` is its command.
   */
  readonly kind: 'call' | 'work' | 'leadership' | 'cron line' | 'run';
  /** The work for a call has that call's id. Cron lines and runs have their due time. */
  readonly id: string;
  /** The name of the client, copy or crontab. */
  readonly by: string;
  /** The epoch of the leadership in which work is done. */
  readonly epoch?: string;
}

export interface Entry extends Activity {
  readonly msg: 'began' | 'ended';
  readonly atMs: number;
  /** Why a call failed, work was cut, or a leadership ended. */
  readonly reason?: string | undefined;
}

/** The monotonic clock, which all processes share. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Records a beginning, and returns the function that records the end. */
export function begin(activity: Activity): (reason?: string) => void {
  const print = (msg: Entry['msg'], reason?: string): void => {
    console.log(JSON.stringify({ ...activity, msg, atMs: nowMs(), reason } satisfies Entry));
  };
  print('began');
  return (reason) => print('ended', reason);
}
