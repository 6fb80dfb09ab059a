/**
 * Rule P11.10: `herald once` skips in silence only if the run that has begun was the same job.
 *
 * Each run records its origin as digests. These have only 16 bits, so that they cannot confirm a guess at a password in the command.
 */
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import { certificatesIn } from '@herald/wire';
import type { Run } from '../jobs/index.ts';

/** Herald's own variables, and those that a shell or a session sets anew. */
const ignoredVariable = /^(?:HERALD_.*|_|OLDPWD|PWD|SHLVL|TMPDIR|XDG_.*)$/;
const authoritiesMax = 8;

export interface CrontabLine {
  readonly id: string;
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The CAs that its keys trust, as PEM. */
  readonly ca: string | undefined;
}

const digest = (...parts: readonly unknown[]): string =>
  createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 4);

/** The digests of the machine, the command, the variables and each CA's key, which a renewal keeps. */
export function originOf({ ca, command, env, id }: CrontabLine): string {
  const variables = Object.entries(env).filter(([name]) => !ignoredVariable.test(name));
  const authorities = ca === undefined ? [] : certificatesIn('ca', ca).slice(0, authoritiesMax);
  return [
    digest(id, hostname()),
    digest(command, process.cwd()),
    digest(variables.sort()),
    ...authorities.map(({ publicKey }) =>
      digest(publicKey.export({ type: 'spki', format: 'pem' })),
    ),
  ].join(' ');
}

/**
 * Why `run` was not the job of the line with this `origin`. Undefined if it was. Another machine may have another
 * release of the command, and any two machines have a CA in common while that is replaced.
 */
export function describeOtherJob(
  origin: string,
  { by, origin: recorded }: Run,
): { readonly text: string; readonly isCertain: boolean } | undefined {
  if (recorded === undefined) return undefined;
  const [machine, command, variables, ...ours] = origin.split(' ');
  const [itsMachine, itsCommand, itsVariables, ...its] = recorded.split(' ');
  if (ours.length > 0 && its.length > 0 && !ours.some((key) => its.includes(key))) {
    const text = `${by} has begun it with keys of another CA. Give each installation its own cluster name or --prefix`;
    return { text, isCertain: true };
  }
  if (machine !== itsMachine || (command === itsCommand && variables === itsVariables))
    return undefined;
  // Two starts of one line can differ in their variables, as under systemd.
  const isCertain = command !== itsCommand;
  const what = isCertain ? 'another command or working folder' : 'other variables';
  const text = `this machine has just begun it with ${what}. Give each crontab line its own job name`;
  return { text, isCertain };
}
