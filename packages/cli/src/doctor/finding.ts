/** What a check found, and what to do about it. */
import { visibleText } from '@herald/program';

export interface Finding {
  readonly check:
    'keys' | 'certificate' | 'member' | 'clock' | 'cluster' | 'etcd' | 'port' | 'system';
  /** What was looked at: an address, a file, a limit. */
  readonly subject: string;
  readonly state: 'ok' | 'wrong' | 'skipped';
  readonly found: string;
  /** What to do; undefined when nothing is wrong. */
  readonly remedy: string | undefined;
}

/** @param remedy Left out when all is well. */
export function finding(
  check: Finding['check'],
  subject: string,
  found: string,
  remedy?: string,
): Finding {
  const state = remedy === undefined ? 'ok' : 'wrong';
  // Other programs choose much of this, such as an etcd its name for what ails it.
  return { check, subject: visibleText(subject), state, found: visibleText(found), remedy };
}

/** For what could not be looked at. */
export function skipped(check: Finding['check'], found: string): Finding {
  return { check, subject: '-', state: 'skipped', found: visibleText(found), remedy: undefined };
}
