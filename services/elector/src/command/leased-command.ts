/** What `herald run` and `herald once` have in common: a command that runs only under a lease. */
import { defineOptions, durationMs, oneOf } from '@herald/program';
import type { CommandContext, ParsedOptions } from '@herald/program';
import { electorLimits } from '../config.ts';
import { killModes } from '../last-will/index.ts';
import { watchTerminal } from '../run/index.ts';
import type { Runner } from '../run/index.ts';
import { campaignOptions } from './elector-options.ts';

/** The time allowed for closing etcd and the member, after the waits of a planned change. */
const closingMs = 9_000;
/**
 * Signals that are forwarded to the command. SIGTERM and SIGINT instead end this process, which
 * ends the command. SIGHUP is forwarded unless it comes with the loss of the terminal.
 */
const passedOn = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

export const leasedOptions = defineOptions({
  stopTimeoutMs: {
    flag: '--stop-timeout <duration>',
    env: 'HERALD_STOP_TIMEOUT',
    schema: durationMs({ minMs: 0, maxMs: electorLimits.stopTimeoutMsMax }),
    default: '8s',
    description:
      "Time for the command to end after SIGTERM, before it gets SIGKILL. A job's background processes get as long to end by themselves",
    group: 'Command',
  },
  killMode: {
    flag: '--kill-mode <mode>',
    env: 'HERALD_KILL_MODE',
    schema: oneOf(killModes),
    default: 'all',
    description:
      'Which processes of the command get SIGTERM: all at once, or with mixed the main process first, and the others when it has ended',
    group: 'Command',
  },
  finishTimeoutMs: {
    flag: '--finish-timeout <duration>',
    env: 'HERALD_FINISH_TIMEOUT',
    schema: durationMs({ minMs: 0, maxMs: electorLimits.finishTimeoutMsMax }),
    optional: true,
    description:
      'Time for a run of the job to finish before a planned change of leader sends it SIGTERM; default: --stop-timeout',
    group: 'Command',
  },
  ttlMs: {
    ...campaignOptions.ttlMs,
    default: '10s',
    description:
      'Lease time. If etcd does not answer, the command is stopped before it ends, and a failed machine is replaced ' +
      'after it. Longer than the 3s of other electors, so that a short outage of etcd does not stop the command',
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
