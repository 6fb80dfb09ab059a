/** Why a leadership ended, in the terms that operators see in the log and in `herald history`. */
import { constants } from 'node:os';

const causes = {
  shutdown: { text: 'shutdown', isPlanned: true },
  'step-down': { text: 'step-down', isPlanned: true },
  pause: { text: 'pause', isPlanned: true },
  'failed-check': { text: 'failed check', isPlanned: false },
  'program-exited': { text: 'program exited', isPlanned: false },
  blocked: { text: 'event loop blocked', isPlanned: false },
  'etcd-unreachable': { text: 'etcd unreachable', isPlanned: false },
  'etcd-refused': { text: 'refused by etcd', isPlanned: false },
  'etcd-restored': { text: 'etcd restored or replaced', isPlanned: false },
  revoked: { text: 'revoked in etcd', isPlanned: false },
  'cluster-refused': { text: 'refused by the cluster', isPlanned: false },
  /** The guardian of its last will saw the process die. */
  crashed: { text: 'crashed', isPlanned: false },
  /** The leader recorded the start of its leadership, but never the end. */
  vanished: { text: 'vanished', isPlanned: false },
  /** The leader recorded neither start nor end. This counts as planned, to avoid false alarms. */
  unknown: { text: 'unknown', isPlanned: true },
} as const;

export type CauseCode = keyof typeof causes;

export interface Cause {
  readonly code: CauseCode;
  /** The operator who ended the leadership. */
  readonly by?: string | undefined;
  /** The reason of a step-down, or Herald's own words. Anybody may read it. */
  readonly detail?: string | undefined;
  /** A program's own text, as an earlier release may have stored it. Only operators may read it. */
  readonly privateDetail?: string | undefined;
  /** The exit code of the command that `herald run` started. */
  readonly exitCode?: number | undefined;
}

/** The exit code of the `timeout` utility, which stops a healthy worker on purpose. */
export const timedOutExitCode = 124;

export function isCauseCode(text: string): text is CauseCode {
  return Object.hasOwn(causes, text);
}

export function isUnplanned({ code, exitCode }: Cause): boolean {
  return !causes[code].isPlanned && exitCode !== 0;
}

/** One line, such as `step-down by alice: kernel update`. */
export function describeCause({ by, code, detail = '', exitCode }: Cause): string {
  return [
    causes[code].text,
    by === undefined ? '' : ` by ${by}`,
    exitCode === undefined ? '' : ` with ${describeExit(exitCode)}`,
    detail === '' ? '' : `: ${detail}`,
  ].join('');
}

/** As in a shell, the exit code 128 + n stands for signal n. */
export function signalOf(exitCode: number): string | undefined {
  return Object.entries(constants.signals).find(([, number]) => 128 + number === exitCode)?.[0];
}

function describeExit(exitCode: number): string {
  const signal = signalOf(exitCode);
  return signal === undefined ? String(exitCode) : `${exitCode} (${signal})`;
}
