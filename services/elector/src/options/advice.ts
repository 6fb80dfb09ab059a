/** The warnings and errors by which a program learns what is wrong with its options. */
import { tryRead, type Warn } from '@herald/base';
import { safeLogger } from '@herald/base/node';
import { Conditions } from '@herald/diagnosis';
import { MemberError } from '@herald/member';
import { warnOfLoopbackNames, whyNotWritable } from '@herald/program/embedding';
import { defaults } from '../config.ts';
import { ElectorError, invalidArgument, isElectorError, ProgramError } from '../errors.ts';
import type { ElectorClock } from '../time/clock.ts';
import type { StartSettings } from './elector-keys.ts';
import type { GivenOptions } from './settings.ts';

export const statusAdvice = 'run "herald status" for details';

export function warnerOf({ logger }: GivenOptions): Warn {
  return (field, text) => {
    if (logger) safeLogger(logger).warn(`${field}: ${text}`);
    else process.emitWarning(`${field}: ${text}`, 'HeraldWarning');
  };
}

/** The conditions go to the program's logger, or else become warnings. */
export function conditionsOf(
  { logger }: GivenOptions,
  warn: Warn,
  clock: ElectorClock,
): Conditions {
  const reporting = logger ? { logger: safeLogger(logger) } : { warn, advice: statusAdvice };
  return new Conditions({ ...reporting, nowMs: () => clock.nowMs() });
}

/** Warns of a name that only this machine can reach, and of an unwritable state folder. Neither stops the start. */
export function warnOfSetUp({ logger }: GivenOptions, settings: StartSettings): void {
  const { advertise, conditions, etcd, join, keys, listen, state, warn } = settings;
  const others = [...etcd.endpoints, ...join, ...(advertise ? [advertise] : [])];
  void warnOfLoopbackNames({ listen }, { insecure: !keys.credentials.tls, others }, warn);
  // A logger learns of the folder at the first failed write.
  const problem = logger || state === undefined ? undefined : whyNotWritable(state, true);
  const text = `${problem}, so a restarted elector remembers nothing`;
  if (problem !== undefined) conditions.set('STATE_UNUSABLE', { text });
}

/**
 * Warns if `ttlSeconds` looks like milliseconds. All other durations in the library are in milliseconds, so 5000
 * probably means 5 s. Intentionally long TTLs, such as 600 or 3600, are rarely multiples of 500. The CLI needs no
 * warning, because `--ttl` requires a unit.
 */
export function warnOfMilliseconds(ttlSeconds: number, warn: Warn): void {
  const looksLikeMs = ttlSeconds >= 1_000 && ttlSeconds % 500 === 0;
  if (!looksLikeMs) return;
  const consequence = `a crash can leave the election without a leader for ${Math.round(ttlSeconds / 60)} minutes`;
  const intendedSeconds = Math.ceil(ttlSeconds / 1_000);
  warn(
    'ttlSeconds',
    `${ttlSeconds} counts as seconds, so ${consequence}. Did you mean ${intendedSeconds}?`,
  );
}

/** Adds a hint to an etcd error if `HERALD_ETCD` is set. The CLI reads that variable, but the library does not. */
export function withEnvVariableHint(error: unknown): unknown {
  if (!isElectorError(error, 'ETCD_UNREACHABLE', 'ETCD_REFUSED')) return error;
  // Deno may deny access to the environment.
  const envEndpoint = tryRead(() => process.env['HERALD_ETCD']?.trim());
  if (!envEndpoint || envEndpoint === defaults.etcd) return error;
  const hint =
    'HERALD_ETCD is set, but the library does not read it: pass etcd: process.env.HERALD_ETCD';
  return new ElectorError(error.code, `${error.message}. ${hint}`, { cause: error.cause });
}

/** Converts the member's errors to `ElectorError`, the only error class of this package. */
export function asElectorError(error: unknown): unknown {
  // Only the program itself gets this error, so it may have the program's own text.
  if (error instanceof ProgramError)
    return new ElectorError(error.code, error.fullText, { cause: error.cause });
  if (!(error instanceof MemberError)) return error;
  if (error.code === 'WRONG_CERTIFICATE') return invalidArgument('tls', error.message, error);
  return new ElectorError('LISTEN_FAILED', `listen: ${error.message}`, { cause: error });
}
