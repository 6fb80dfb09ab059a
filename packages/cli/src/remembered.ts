/**
 * Remembers which cluster commands ask when no flag or variable names one. `herald use` writes the
 * choice to a file in the user's configuration folder, as `NAME=value` lines. Services do not read
 * this file.
 */
import { existsSync, mkdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describeGiven } from '@herald/core';
import { describeError, ProcessError, whyNotWritable, type Environment } from '@herald/program';
import { readAllSync } from '@herald/wire';

const names = ['HERALD_JOIN', 'HERALD_KEYS'] as const;
export type Remembered = Partial<Record<(typeof names)[number], string>>;

const assignment = /^\s*(?:export\s+)?(\w+)=(.*)$/;
const quoted = /^(["'])(.*?)\1(?:\s+#.*|\s*)$/;

/** If any of these flags or variables is given, the remembered keys are ignored. */
const security = /^--(insecure|keys|trusted-keys|tls-[a-z]+)\b/;
const securityVariables = ['INSECURE', 'KEYS', 'TRUSTED_KEYS', 'TLS_CA', 'TLS_CERT', 'TLS_KEY'];

/** The path of the file: `HERALD_CONFIG`, or else one in the user's configuration folder. Undefined without a home folder. */
export function rememberedIn(env: Environment): string | undefined {
  const { HERALD_CONFIG: file, HOME: home, XDG_CONFIG_HOME: folder } = env;
  if (isSet(file)) return file;
  const configuration = isSet(folder) ? folder : isSet(home) ? join(home, '.config') : undefined;
  return configuration && join(configuration, 'herald', 'cluster.env');
}

/** Adds the remembered variables to `env`, unless `env` or the command line overrides them. */
export function withRemembered(env: Environment, argv: readonly string[]): Environment {
  const remembered = { ...readRemembered(rememberedIn(env)) };
  const saysWhoAsks =
    argv.some((word) => security.test(word)) ||
    securityVariables.some((name) => isSet(env[`HERALD_${name}`]));
  if (saysWhoAsks) delete remembered.HERALD_KEYS;
  if (hasFlag(argv, '--elector')) delete remembered.HERALD_JOIN;
  const given = Object.entries(env).filter(([, value]) => isSet(value));
  return { ...remembered, ...Object.fromEntries(given) };
}

export function hasFlag(argv: readonly string[], flag: string): boolean {
  return argv.some((word) => word === flag || word.startsWith(`${flag}=`));
}

/** @throws ProcessError `BAD_CONFIGURATION` that names the file and the line. */
export function readRemembered(file: string | undefined, cut = withoutComment): Remembered {
  if (file === undefined) return {};
  const remembered: Remembered = {};
  for (const [index, line] of linesOf(file).entries()) {
    const [, name = line.trim(), value = ''] = assignment.exec(line) ?? [];
    if (name === '' || name.startsWith('#')) continue;
    const known = names.find((each) => each === name);
    if (known === undefined) {
      const rule = `line ${index + 1} must be ${names.join('=… or ')}=…, got ${describeGiven(line)}`;
      throw new ProcessError('BAD_CONFIGURATION', `${file}: ${rule}`);
    }
    remembered[known] = quoted.exec(value)?.[2] ?? cut(known, value);
  }
  return remembered;
}

/** For rewriting the file. What looks like a comment may belong to the name of a folder that is missing now. */
export function readAsWritten(file: string): Remembered {
  return readRemembered(file, (_name, value) => value);
}

/**
 * Replaces the remembered variables, and keeps the file's comments. If nothing is left, the file is removed.
 *
 * @throws ProcessError `BAD_CONFIGURATION` if the file holds other variables or cannot be written. Nothing is changed then.
 */
export function remember(file: string, what: Remembered): void {
  const isSame = JSON.stringify(readAsWritten(file)) === JSON.stringify(what);
  if (isSame) return;
  const comments = linesOf(file).filter((line) => line.trim().startsWith('#'));
  const lines = [...comments, ...Object.entries(what).map(([name, value]) => `${name}=${value}`)];
  const isThere = existsSync(file);
  if (isThere && !statSync(file).isFile()) throw refusal(file, 'it is not a regular file');
  const problem = isThere ? undefined : whyNotWritable(dirname(file), true);
  if (problem !== undefined) throw refusal(file, problem);
  try {
    mkdirSync(dirname(file), { recursive: true });
    if (lines.length === 0) rmSync(file);
    else writeFileSync(file, `${lines.join('\n')}\n`);
  } catch (error) {
    throw refusal(file, describeError(error));
  }
}

/**
 * Removes a comment and trailing spaces from an unquoted value. `herald use` writes a folder such as
 * `/keys #2` without quotes, so a path is only cut if that turns it into one that exists.
 */
function withoutComment(name: keyof Remembered, value: string): string {
  const readings = Array.from(value.matchAll(/\s#|$/g), ({ index }) =>
    value.slice(0, index).trimEnd(),
  );
  if (name === 'HERALD_JOIN') return readings[0] ?? value;
  return [...readings, value].findLast((path) => path === '' || existsSync(path)) ?? value;
}

function linesOf(file: string): readonly string[] {
  try {
    return existsSync(file) ? String(readAllSync(file)).split(/\r\n?|\n/) : [];
  } catch (error) {
    throw refusal(file, describeError(error));
  }
}

function refusal(file: string, reason: string): ProcessError {
  return new ProcessError('BAD_CONFIGURATION', `${file}: ${reason}; see --config or HERALD_CONFIG`);
}

function isSet(value: string | undefined): value is string {
  return value !== undefined && value.trim() !== '';
}
