/** The options beside `--check` that `herald elector` and `herald run` share, and the check that they describe. */
import {
  defineOptions,
  durationMs,
  formatDurationMs,
  text,
  wholeNumber,
  type CommandContext,
} from '@herald/program';
import { allOf, checkerOf, sharingExtraChecks, type Checker } from '../health/health.ts';
import { pace } from '../config.ts';
import type { ElectionOptions } from '../options/options.ts';
import { Probe } from '../run/index.ts';
import { processClock } from '../time/clock.ts';
import { createHealthCheck, type ServiceCheck } from './service-check.ts';

const group = 'Health check';
const duration = { schema: durationMs({ minMs: 100, maxMs: 3_600_000 }), group };

export const checkOptions = defineOptions({
  checkCommand: {
    flag: '--check-command <text>',
    env: 'HERALD_CHECK_COMMAND',
    // A shell exits with 0 for a blank text, so that check would always pass.
    schema: text().refine((given) => given.trim() !== '', 'must not be empty'),
    optional: true,
    secret: true,
    description:
      'Shell command to use as the health check, where exit status 0 means healthy. If you also give ' +
      '--check, both must pass',
    group,
  },
  checkIntervalMs: {
    flag: '--check-interval <duration>',
    env: 'HERALD_CHECK_INTERVAL',
    ...duration,
    default: formatDurationMs(pace.health.intervalMs),
    description: 'Time from the start of one health check to the next. Checks never overlap',
  },
  checkTimeoutMs: {
    flag: '--check-timeout <duration>',
    env: 'HERALD_CHECK_TIMEOUT',
    ...duration,
    default: formatDurationMs(pace.health.timeoutMs),
    description:
      'Time limit for a health check. A timeout makes the service unhealthy only if at least three checks ' +
      'in a row have failed',
  },
  checkFailures: {
    flag: '--check-failures <count>',
    env: 'HERALD_CHECK_FAILURES',
    schema: wholeNumber({ min: 1, max: 1_000 }),
    default: '1',
    description: 'Number of consecutive failed health checks that make the service unhealthy',
    group,
  },
});

type Context = Pick<CommandContext<typeof checkOptions>, 'logger' | 'options' | 'own'>;

/** Undefined if there is nothing to check. */
export function openChecker(
  context: Context,
  check: ServiceCheck,
  elections: readonly ElectionOptions[],
): Checker | undefined {
  const { logger, options, own } = context;
  const { checkCommand: command, checkIntervalMs: intervalMs, checkTimeoutMs: timeoutMs } = options;
  const health = createHealthCheck(check, elections);
  const overNetwork =
    health &&
    sharingExtraChecks(checkerOf(health, processClock, { intervalMs, timeoutMs }), ({ address }) =>
      check === 'tcp' ? address : '',
    );
  const tolerant = (checker: Checker): Checker => ({
    intervalMs,
    failuresMax: options.checkFailures,
    ask: (...asking) => checker.ask(...asking),
  });
  if (command === undefined) return overNetwork && tolerant(overNetwork);

  // Take the arguments out of the process list, where a check such as `pgrep -f worker` would find them.
  process.title = `herald ${process.argv[2] ?? ''}`;
  // One probe answers for all elections, so it is told only what they have in common.
  const [first] = elections;
  const isShared = {
    HERALD_ELECTION: elections.length === 1,
    HERALD_ADDRESS: elections.every(({ address }) => address && address === first?.address),
  };
  for (const [name, isSet] of Object.entries(isShared)) {
    if (isSet || !new RegExp(`\\$\\{?${name}\\b`).test(command)) continue;
    logger.warn(
      `--check-command: ${name} is not set, because one command checks all elections, and they have no common value; ` +
        'write the value into the command',
    );
  }
  const probe = new Probe({
    command,
    intervalMs,
    timeoutMs,
    logger,
    variablesOf: ({ address, election }) => ({
      HERALD_ELECTION: isShared.HERALD_ELECTION ? election : undefined,
      HERALD_ADDRESS: isShared.HERALD_ADDRESS ? address : undefined,
    }),
  });
  own('health check', probe);
  return tolerant(overNetwork === undefined ? probe : allOf(overNetwork, probe));
}
