/** Keeps a campaign out of its election while a health check reports a problem. */
import type { ElectionName } from '@herald/core';
import type { Profile } from '../candidates/candidate.ts';
import { pace } from '../config.ts';
import type { ElectorError } from '../errors.ts';
import { CheckError, healthOf, problemOf } from '../health/health.ts';
import { Trouble } from '../report/trouble.ts';
import type { Cause } from '../term/cause.ts';
import type { Term } from '../term/term.ts';
import type { ElectorContext } from './context.ts';

interface CheckedCampaign {
  readonly election: ElectionName;
  readonly profile: Profile;
  readonly term: Term | undefined;
  readonly closing: AbortSignal;
  giveUp(ending: 'unhealthy', reason: string, cause?: Cause): void;
  wake(): void;
}

type Report = readonly [source: string, problem: ElectorError, remedy: string | undefined];

export class CampaignHealth {
  isHealthy: boolean;
  /** Whether the service fails its health check because it hangs. */
  isHanging = false;
  readonly trouble: Trouble;
  readonly #campaign: CheckedCampaign;
  readonly #context: ElectorContext;
  readonly #reports = new Map<string, Report>();

  constructor(campaign: CheckedCampaign, context: ElectorContext) {
    const { election } = campaign;
    this.#campaign = campaign;
    this.#context = context;
    this.isHealthy = context.health === undefined;
    const isExcused = (): boolean => campaign.term?.excusesHealth === true;
    const subject = { activity: 'checking health', election, isExcused } as const;
    this.trouble = new Trouble(subject, context.conditions, context.logger.child({ election }));
  }

  /** Runs the elector's own health check until the campaign closes. */
  async keepChecking(): Promise<void> {
    const { clock, conditions, health } = this.#context;
    const { closing, election } = this.#campaign;
    const service = () => ({ election, address: this.#campaign.profile.address });
    const startupDeadlineMs = clock.nowMs() + pace.health.startMs;
    const isStarting = (): boolean => clock.nowMs() < startupDeadlineMs;
    const context = { clock, conditions, trouble: this.trouble, isStarting };
    for await (const state of healthOf(health, service, context, closing))
      this.#apply(problemOf(state));
  }

  /** Takes the result of a check that runs outside the elector. A problem of any source counts. */
  report(reported: ElectorError | undefined, source = 'check', reportedRemedy?: string): void {
    if (reported === undefined) this.#reports.delete(source);
    else this.#reports.set(source, [source, reported, reportedRemedy]);
    const [from, problem, remedy] =
      this.#reports.get(source) ?? [...this.#reports.values()].at(-1) ?? [];
    if (problem === undefined) this.trouble.clear();
    else if (from !== 'crash-loop') this.trouble.report(problem, { remedy });
    else this.trouble.report(problem, { variant: 'paused' }, 'CRASH_LOOP');
    this.#apply(problem);
  }

  #apply(problem: ElectorError | undefined): void {
    const wasHealthy = this.isHealthy;
    this.isHealthy = problem === undefined;
    this.isHanging = CheckError.isHang(problem);
    if (problem !== undefined && this.#campaign.term?.excusesHealth !== true)
      this.#campaign.giveUp('unhealthy', problem.message, CheckError.causeOf(problem));
    if (problem === undefined && !wasHealthy) this.#campaign.wake();
  }
}
