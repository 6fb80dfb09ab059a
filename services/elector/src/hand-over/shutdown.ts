/**
 * The steps in which an elector shuts down: on a signal, on `close()`, or when its command ends.
 *
 * Rule P12.5: The program's own `stepDown()`, `pause()` and `close()` wait for work unless
 * `graceful` is false. A run may await them. Its `close()` resolves at once, and the hand-over then lets it finish. Any
 * other `close()` waits for a planned change that is under way. A run that has just returned is always recorded.
 */
import type { ElectorContext } from '../campaign/context.ts';
import type { ControlLoop } from '../campaign/control-loop.ts';
import { leave } from './hand-over.ts';
import { linger } from './linger.ts';
import { isPlanned, type HandOverMode } from '../term/hand-over-mode.ts';

/** The elector's server. `herald once` and the simulation have none. */
export interface Listener {
  /** Makes load balancers go elsewhere. Calls are still answered. */
  reportNotServing(): void;
  close(): Promise<void>;
}

interface ElectorParts extends Pick<
  ElectorContext,
  'clock' | 'etcd' | 'gossip' | 'logger' | 'recorder'
> {
  readonly loop: Pick<ControlLoop, 'campaigns' | 'close'>;
  readonly lastWill: AsyncDisposable | undefined;
  readonly listener: Listener | undefined;
  /** Aborts at a second signal. */
  readonly hurry: AbortSignal;
}

/** @param timeoutMs How long to wait for etcd, counted from the end of a planned change's waits. */
export async function shutDown(
  parts: ElectorParts,
  mode: HandOverMode,
  timeoutMs: number,
): Promise<void> {
  const { clock, etcd, hurry, lastWill, listener, logger, recorder } = parts;
  const { campaigns } = parts.loop;
  const planned = campaigns.flatMap((campaign) => {
    const { election, term, ticket } = campaign;
    if (ticket === undefined || ticket.phase === 'entering') return [];
    if (!isPlanned(term?.join(mode) ?? mode)) return [];
    const token = ticket.version;
    const isFollowed = (): boolean =>
      campaign.candidates.some(({ createRevision }) => createRevision > token.epoch);
    const hadStandby = isFollowed();
    const hasStandby = (): boolean => hadStandby || isFollowed();
    return { election, term, token, calledAtMs: () => ticket.calledAtMs, hasStandby };
  });
  const plannedTerms = planned.flatMap(({ term }) => term ?? []);

  // 1. Health checks fail from now on.
  listener?.reportNotServing();

  // 2. Each leadership is handed over when its own work has ended (`term/term.ts`). Without any work, step 3 ends them
  //    together.
  let leftMs = timeoutMs;
  const hasStreams = plannedTerms.some(({ streams }) => !streams.isEmpty);
  if (hasStreams || campaigns.some(({ term }) => term?.has() === true)) {
    const startMs = clock.nowMs();
    await Promise.all(campaigns.map((each) => leave(each, { ...mode, resultMs: timeoutMs })));
    if (plannedTerms.length === 0) leftMs -= clock.nowMs() - startMs;
  }

  // 3. The keys are released in etcd, so successors lead. A late call ends at its own deadline, and
  //    changes nothing.
  const closeAtMs = clock.nowMs();
  if (!(await closesWithin(parts, leftMs))) {
    logger.warn({ timeoutMs }, 'etcd was not told in time: leases will run out by themselves');
    etcd[Symbol.dispose]();
  }
  leftMs -= clock.nowMs() - closeAtMs;
  // Begin to record the cause, because the program may not await the remaining steps.
  void recorder?.flush(leftMs);
  await lastWill?.[Symbol.asyncDispose]();

  // 4. Callers learn of the successors. Until then the guard refuses them, so they can repeat their calls.
  //    Standbys are counted again, because a deployment can replace them during the steps above.
  const succeeded = planned.filter(({ hasStandby }) => hasStandby());
  if (listener !== undefined) await linger(succeeded, parts, hurry);

  // 5. The history gets the cause, in what is left of the time for etcd.
  await recorder?.close(leftMs);
  etcd[Symbol.dispose]();

  // 6. The member leaves the cluster. The program may now close its server, and end.
  await listener?.close();
}

async function closesWithin({ clock, loop }: ElectorParts, limitMs: number): Promise<boolean> {
  const closed = new AbortController();
  const closing = loop.close().then(() => {
    closed.abort();
  });
  await Promise.race([closing, clock.sleep(limitMs, closed.signal)]);
  return closed.signal.aborted;
}
