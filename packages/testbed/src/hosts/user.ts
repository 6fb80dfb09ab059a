/** The user who runs programs on hosts. It is never root, and it can read this checkout. */
import { spawnSync } from 'node:child_process';
import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const nobody = 65_534;

export interface User {
  /** The command prefix that becomes this user. */
  readonly become: readonly string[];
  /** The owner of its files as the test sees it, for `chown`. */
  readonly owner: string;
}

/**
 * Prefers a real user: `nobody`, or else the owner of the checkout. Without root there is no other user to become, and
 * in root's home no other user can read. Then a user namespace renames our own user and takes its privileges.
 */
export function findUser(): User {
  const file = fileURLToPath(import.meta.url);
  for (const id of [nobody, statSync(file).uid].filter((each) => each !== 0)) {
    const flags = [`--reuid=${id}`, `--regid=${id}`, '--clear-groups', '--no-new-privs'];
    // setpriv keeps its privileges until it executes a program, so `test` does the reading.
    if (spawnSync('setpriv', [...flags, 'test', '-r', file]).status === 0) {
      return { become: ['setpriv', ...flags], owner: `${id}:${id}` };
    }
  }
  return { become: ['unshare', `--map-user=${nobody}`, `--map-group=${nobody}`], owner: '0:0' };
}
