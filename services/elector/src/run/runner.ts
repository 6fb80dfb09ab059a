/**
 * Runs a command while, and only while, an elector leads.
 *
 * | what happens                        | how the command ends                               |
 * | ----------------------------------- | -------------------------------------------------- |
 * | leadership is given up on purpose   | SIGTERM, and SIGKILL after the stop timeout        |
 * | renewals fail                       | SIGTERM, and SIGKILL at the leader's deadline      |
 * | the key or the lease is lost        | SIGKILL, since another one may lead already        |
 * | this process is killed              | by its guardian: SIGTERM, SIGKILL at the deadline  |
 * | this process is stopped             | by its guardian: SIGKILL at the deadline           |
 *
 * When the command ends by itself, its leadership is given up. That of a job goes on: its command runs again when it is due.
 */
import { assert } from '@herald/core';
import { aborted } from '@herald/program';
import type { Logger } from '@herald/program/log';
import type { Candidacy } from '../candidacy.ts';
import type { Leadership } from '../campaign/leadership.ts';
import { processClock } from '../clock.ts';
import { pace } from '../config.ts';
import type { Elector } from '../elector.ts';
import type { DueRun } from '../jobs/index.ts';
import { formatTime } from '../jobs/index.ts';
import { hasHandler } from '../last-will/index.ts';
import { CommandGroup } from './command-group.ts';
import { removeNotice, announceLeadership } from './standby.ts';
import type { Standby } from './standby.ts';

export interface RunnerOptions {
  readonly command: readonly string[];
  /** Between SIGTERM and SIGKILL, when the leadership is given up on purpose. */
  readonly stopTimeoutMs: number;
  /** Whether to stand again when the command has ended by itself. */
  readonly restart: boolean;
  /** How the command learns that it leads, if it runs before that. */
  readonly standby: Standby | undefined;
  readonly logger: Logger;
}

/** With one election, a last will, and the runner's `stop` as its `beforeStepDown`. */
export type RunningElector = Pick<Elector, 'elections' | 'includeInLastWill'>;

export class Runner {
  readonly #options: RunnerOptions;
  #group: CommandGroup | undefined;
  #exitCode: number | undefined;

  constructor(options: RunnerOptions) {
    this.#options = options;
  }

  /**
   * Passes a signal on to the command, if it runs. Not the one of `--standby`, which means that it leads. And not SIGHUP if
   * that would end the command: operators also send it to let this process read its certificates again.
   */
  passOn(signal: NodeJS.Signals): void {
    const { logger, standby } = this.#options;
    const group = this.#group;
    if (group === undefined) return;
    const isAnnouncement = standby?.kind === 'signal' && standby.signal === signal;
    if (isAnnouncement || (signal === 'SIGHUP' && !hasHandler(group.id, signal))) {
      logger.info({ signal, pid: group.id }, 'signal not passed on');
      return;
    }
    group.signal(signal);
  }

  /** Of the last run of a job; undefined before its end. */
  get exitCode(): number | undefined {
    return this.#exitCode;
  }

  /** Resolves when nothing of the command is left. */
  async stop(): Promise<void> {
    await this.#group?.stop();
  }

  /**
   * Runs the command whenever the elector leads, until the command ends by itself.
   *
   * @param stopping Ends the command and this.
   * @returns the command's exit code; 0 if it did not run
   */
  async run(elector: RunningElector, stopping: AbortSignal): Promise<number> {
    const { logger, restart, standby } = this.#options;
    const candidacy = candidacyOf(elector);
    await removeNotice(standby);
    const isStopping = (): boolean => stopping.aborted;
    void aborted(stopping).then(() => this.stop());
    for (;;) {
      const first = standby === undefined ? await nextLeadership(candidacy, stopping) : undefined;
      if (isStopping()) return 0;
      const group = await this.#create(elector, first && variablesOf(candidacy, first));
      // Since the leadership was seen, this process may have been stopped for any time, or asked to end.
      if (isStopping() || first?.isLeader() === false) group.kill();
      else group.begin();

      const leadership = first ?? (await nextLeadership(candidacy, group.over));
      if (leadership !== undefined) await this.#lead(elector, candidacy, leadership, group);
      const exitCode = await group.ended;
      const hasEndedItself = !group.isStopped && leadership?.isLeader() !== false;
      logger.info({ exitCode, hasEndedItself }, 'command ended');
      elector.includeInLastWill(undefined);
      await removeNotice(standby);
      if (isStopping()) return exitCode;
      if (hasEndedItself) {
        await candidacy.stepDown('its command ended');
        if (!restart) return exitCode;
      } else if (leadership !== undefined) {
        // The command was stopped because the leadership is being given up.
        await aborted(leadership.signal);
      }
    }
  }

  /**
   * Runs the command for one due time of a job.
   *
   * @throws Error with the exit code, when that is not 0
   */
  async runDue(elector: RunningElector, run: DueRun): Promise<void> {
    // Of an earlier leadership, which was ended with it.
    await this.#group?.ended;
    const group = await this.#create(elector, {
      ...variablesOf(candidacyOf(elector), run),
      HERALD_DUE: formatTime(run.due.getTime()),
      HERALD_ATTEMPT: String(run.attempt),
    });
    if (run.isLeader()) group.begin();
    else group.kill();
    await this.#lead(elector, candidacyOf(elector), run, group);
    const exitCode = await group.ended;
    this.#exitCode = exitCode;
    this.#options.logger.info({ exitCode, hasEndedItself: !group.isStopped }, 'command ended');
    elector.includeInLastWill(undefined);
    // It was stopped because the leadership is being given up. The next leader finds a run that was cut off.
    if (group.isStopped) await aborted(run.signal);
    else if (exitCode !== 0) throw new Error(`exit code ${exitCode}`);
  }

  async #create(
    elector: RunningElector,
    variables: LeaderVariables | undefined,
  ): Promise<CommandGroup> {
    const { command, logger, stopTimeoutMs } = this.#options;
    const group = await CommandGroup.create(command, variables ?? {}, stopTimeoutMs);
    this.#group = group;
    elector.includeInLastWill({ id: group.id, leads: variables !== undefined });
    logger.info({ pid: group.id, ...variables }, 'command starts');
    return group;
  }

  /** The command's leadership: ends the command in time, however it ends. */
  async #lead(
    elector: RunningElector,
    candidacy: Candidacy,
    leadership: Leadership,
    group: CommandGroup,
  ): Promise<void> {
    const { logger, standby } = this.#options;
    const kill = (): void => {
      group.kill();
    };
    if (leadership.signal.aborted) kill();
    leadership.signal.addEventListener('abort', kill, { once: true });
    // The system may have given its number to another group by the time that the leadership ends.
    void group.ended.then(() => {
      leadership.signal.removeEventListener('abort', kill);
    });
    void stepDownInTime(candidacy, leadership, group.over);
    if (standby === undefined) return;
    const variables = variablesOf(candidacy, leadership);
    elector.includeInLastWill({ id: group.id, leads: true });
    await announceLeadership(standby, group, variables);
    logger.info({ pid: group.id, ...variables }, 'command leads');
  }
}

function candidacyOf({ elections: [candidacy] }: RunningElector): Candidacy {
  assert(candidacy !== undefined, 'an elector has an election');
  return candidacy;
}

/** The present leadership or the next one; undefined when `signal` aborts. */
async function nextLeadership(
  candidacy: Candidacy,
  signal: AbortSignal,
): Promise<Leadership | undefined> {
  return (await candidacy.leadership({ signal }).next()).value ?? undefined;
}

/** When renewals fail, the command gets the last part of the lease to end in good order. */
async function stepDownInTime(
  candidacy: Candidacy,
  leadership: Leadership,
  over: AbortSignal,
): Promise<void> {
  const noticeMs = pace.noticeMs(candidacy.profile.ttlSeconds * 1_000);
  const leftMs = (): number => leadership.leadingForMs() - noticeMs;
  while (!over.aborted && leftMs() > 0) await processClock.sleep(leftMs(), over);
  if (!over.aborted) await candidacy.stepDown('the lease is not renewed');
}

/** What a command finds in its environment, or in the file of `--standby`. */
type LeaderVariables = Readonly<Record<`HERALD_${string}`, string>>;

function variablesOf({ election }: Candidacy, { token }: Leadership): LeaderVariables {
  return {
    HERALD_ELECTION: election,
    HERALD_LINEAGE: String(token.lineage),
    HERALD_EPOCH: String(token.epoch),
  };
}
