/** The command lines that the lab shows. Each can be pasted unchanged into another terminal. */
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { heraldProgram } from '@herald/testbed';
import type { Lab } from '../lab.ts';
import { labNames } from '../names.ts';

/** Of these commands, only `watch` runs until Ctrl-C. The others end by themselves. */
export function pasteableCommands(lab: Pick<Lab, 'keys' | 'nodes' | 'httpUrl'>): readonly string[] {
  const election = `--election ${labNames.election}`;
  const join_ = `--join ${lab.nodes.live[0]?.address ?? ''}`;
  const as = (holder: string): string =>
    lab.keys === undefined ? '--insecure' : `--keys ${shellWord(join(lab.keys, holder))}`;
  const herald = heraldOnCommandLine();
  return [
    `${herald} status ${join_} ${as('client')}`,
    `${herald} leader ${election} ${join_} ${as('client')}`,
    `${herald} watch ${election} ${join_} ${as('client')}`,
    `${herald} members ${join_} ${as('client')}`,
    `${herald} convergence ${election} ${join_} ${as('client')}`,
    `${herald} trace ${election} ${join_} ${as('client')}`,
    `${herald} step-down ${election} ${join_} ${as('operator')}`,
    `curl ${lab.httpUrl}/v1/elections/${labNames.election}/leader`,
  ];
}

/**
 * The program's name if another terminal would find it, and otherwise its path. `npx herald` is not
 * shown, because in a clone it builds the package first, and in any other folder it offers to
 * download an unrelated package.
 */
function heraldOnCommandLine(): string {
  const program = heraldProgram();
  const { npm_command: npmCommand, PATH = '' } = process.env;
  const found = PATH.split(delimiter)
    .map((folder) => join(folder, 'herald'))
    .find((path) => existsSync(path));
  // If npm started this process, the PATH has extra folders that another terminal would not have.
  const isOnPath = npmCommand === undefined && found !== undefined;
  return isOnPath && realpathSync(found) === program ? 'herald' : shellWord(program);
}

function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}
