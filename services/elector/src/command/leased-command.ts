/** What `herald run` and `herald once` have in common: a command that runs only under a lease. */
import { constants } from 'node:os';
import {
  defineOptions,
  durationMs,
  oneOf,
  parsedBy,
  type CommandContext,
  type ParsedOptions,
} from '@herald/program';
import { electorLimits } from '../config.ts';
import { killModes, forbiddenStopSignals } from '../last-will/index.ts';
import { watchTerminal, type Runner } from '../run/index.ts';
import { campaignOptions } from './elector-options.ts';

/** The time allowed for closing etcd and the member, after the waits of a hand-over. */
const closingMs = 9_000;
/**
 * Signals that are forwarded to the command. SIGTERM and SIGINT instead end this process, which
 * ends the command. SIGHUP is forwarded unless it comes with the loss of the terminal.
 */
const passedOn = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/** Takes the forms of Docker's STOPSIGNAL: SIGQUIT, QUIT or 3. */
function parseStopSignal(given: string): NodeJS.Signals {
  const name = given.toUpperCase().replace(/^(SIG)?/, 'SIG');
  const [signal] =
    Object.entries(constants.signals).find(
      ([each, number]) => each === name || `${number}` === given,
    ) ?? [];
  if (signal === undefined || forbiddenStopSignals.includes(signal))
    throw new Error('must be a signal that a program can handle, such as SIGINT or SIGQUIT');
  return signal as NodeJS.Signals;
}

export const leasedOptions = defineOptions({
  stopSignal: {
    flag: '--stop-signal <signal>',
    env: 'HERALD_STOP_SIGNAL',
    schema: parsedBy(parseStopSignal),
    default: 'SIGTERM',
    description:
      'Signal that asks the command to shut down, such as SIGQUIT for nginx. You still stop Herald itself ' +
      'with SIGTERM or SIGINT',
    group: 'Command',
  },
  stopTimeoutMs: {
    flag: '--stop-timeout <duration>',
    env: 'HERALD_STOP_TIMEOUT',
    schema: durationMs({ minMs: 0, maxMs: electorLimits.stopTimeoutMsMax }),
    default: '8s',
    description:
      "How long the command has to exit after --stop-signal, before it gets SIGKILL. A job's background " +
      'processes get the same time to exit by themselves',
    group: 'Command',
  },
  killMode: {
    flag: '--kill-mode <mode>',
    env: 'HERALD_KILL_MODE',
    schema: oneOf(killModes),
    default: 'tree',
    description:
      'Which of the command\'s processes get --stop-signal. "tree" signals the main process first, and each ' +
      'child after its parent has exited. "all" signals all processes at once. "mixed" signals the main ' +
      'process, and sends SIGTERM to the rest after it has exited',
    group: 'Command',
  },
  finishTimeoutMs: {
    flag: '--finish-timeout <duration>',
    env: 'HERALD_FINISH_TIMEOUT',
    schema: durationMs({ minMs: 0, maxMs: electorLimits.finishTimeoutMsMax }),
    optional: true,
    description:
      'How long a hand-over waits for a running job before sending --stop-signal; default: no limit, or ' +
      '--stop-timeout if Herald itself is shutting down',
    group: 'Command',
  },
  ttlMs: {
    ...campaignOptions.ttlMs,
    default: '10s',
    description:
      "Lease time. If the leader's machine fails, a standby takes over after this time. If etcd is " +
      'unreachable, the command is stopped before the lease expires',
  },
});

export function shutdownTimeoutMsOf({
  stopTimeoutMs,
  finishTimeoutMs = stopTimeoutMs,
}: ParsedOptions<typeof leasedOptions>): number {
  return finishTimeoutMs + stopTimeoutMs + closingMs;
}

export function passSignalsOn(
  runner: Runner,
  {
    logger,
    requestStop,
    signal: stopping,
  }: Pick<CommandContext<never>, 'logger' | 'requestStop' | 'signal'>,
): void {
  // A second signal ends this process at once. Kill the command too, or the guardian (the last
  // will's helper process) would let it run until the leader's deadline.
  process.once('exit', () => {
    if (stopping.aborted) runner.kill();
  });
  for (const name of passedOn) {
    process.on(name, () => {
      runner.passOn(name);
    });
  }
  watchTerminal({
    onAbandoned: () => {
      logger.warn('ending, because the terminal was closed');
      requestStop('the terminal was closed');
    },
    onOtherHangUp: () => {
      runner.passOn('SIGHUP');
    },
  });
}
