/** `--standby`: how a command that is already running learns that it leads. */
import { rm } from 'node:fs/promises';
import { constants } from 'node:os';
import { resolve } from 'node:path';
import type { Notice } from '../last-will/index.ts';

/** A signal, or the path of a file that is there while the command leads. */
export type Standby =
  | { readonly kind: 'signal'; readonly signal: NodeJS.Signals }
  | { readonly kind: 'file'; readonly path: string };

/** @throws Error whose message completes "--standby: …" */
export function parseStandby(given: string): Standby {
  if (!/^SIG[A-Z0-9]+$/.test(given)) return { kind: 'file', path: resolve(given) };
  const unfit = ['SIGKILL', 'SIGSTOP', 'SIGTERM'];
  if (given in constants.signals && !unfit.includes(given)) {
    return { kind: 'signal', signal: given as NodeJS.Signals };
  }
  throw new Error('must be a file, or a signal that a program can take, such as SIGUSR1');
}

/** The file has a line `NAME=value` for each variable, so that a shell can read it with `.` */
export function noticeOf(path: string, variables: Readonly<Record<string, string>>): Notice {
  const lines = Object.entries(variables).map(([name, value]) => `${name}=${value}\n`);
  return { path, text: lines.join('') };
}

/** Removes a file that an earlier process left behind, as when its machine lost power. */
export async function removeStaleNotice(standby: Standby | undefined): Promise<void> {
  if (standby?.kind === 'file') await rm(standby.path, { force: true });
}
