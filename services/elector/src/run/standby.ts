/** `--standby`: how a command that is already running learns that it leads. */
import { mkdir } from 'node:fs/promises';
import { constants } from 'node:os';
import { dirname, resolve } from 'node:path';
import { whyNotOwn, whyNotWritable, type OptionProblem } from '@herald/program';
import { draftOf, isNotice, removeNotices, type Notice } from '../last-will/index.ts';

/** A signal, or the path of a file that is there while the command leads. */
export type Standby =
  | { readonly kind: 'signal'; readonly signal: NodeJS.Signals }
  | { readonly kind: 'file'; readonly path: string };

/** @throws Error whose message completes "--standby: …" */
export function parseStandby(given: string): Standby {
  if (!/^SIG[A-Z0-9]+$/.test(given)) {
    if (!looksLikeSignal(given)) return { kind: 'file', path: resolve(given) };
    throw new Error(`must name a signal in full, such as SIGUSR1; for a file, write ./${given}`);
  }
  const unfit = ['SIGKILL', 'SIGSTOP', 'SIGTERM'];
  if (given in constants.signals && !unfit.includes(given)) {
    return { kind: 'signal', signal: given as NodeJS.Signals };
  }
  throw new Error('must be a file, or a signal that a program can handle, such as SIGUSR1');
}

/**
 * Recognizes the short forms that `kill` accepts. Most lower-case names are excluded, because they
 * are also likely file names, such as `stop`.
 */
function looksLikeSignal(given: string): boolean {
  const name = given.replace(/^-/, '');
  const isFull = name.toUpperCase() in constants.signals;
  return isFull || `SIG${name}` in constants.signals || /^(\d{1,2}|usr[12]|hup)$/i.test(name);
}

/** Why the file cannot be used; undefined if it can. */
export function standbyProblem(
  standby: Standby | undefined,
): Omit<OptionProblem, 'field'> | undefined {
  if (standby?.kind !== 'file') return undefined;
  const { path } = standby;
  const unwritable = whyNotWritable(dirname(path), true);
  const message = unwritable ?? whyNotOwn(path, isNotice) ?? whyNotOwn(draftOf(path), isNotice);
  // The folder's disk may be mounted later.
  return message === undefined ? undefined : { message, mayPass: unwritable !== undefined };
}

/** The file has a line `NAME=value` for each variable, so that a shell can read it with `.` */
export function noticeOf(path: string, variables: Readonly<Record<string, string>>): Notice {
  const lines = Object.entries(variables).map(([name, value]) => `${name}=${value}\n`);
  return { path, text: lines.join('') };
}

/** Makes the folder, which `/run` lacks after a boot, and removes a file that an earlier process left behind. */
export async function prepareStandby(standby: Standby | undefined): Promise<void> {
  if (standby?.kind !== 'file') return;
  await mkdir(dirname(standby.path), { recursive: true });
  await removeNotices(standby.path);
}
