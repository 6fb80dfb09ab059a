/**
 * Keeps the condition `ETCD_FULL` up to date. An elector at rest writes nothing, so it has to ask. Otherwise a deployment
 * would learn of a full etcd only when a restarted elector cannot rejoin.
 */
import type { Logger } from '@herald/program/log';
import type { Conditions } from '@herald/wire';
import type { Clock } from '../time/clock.ts';
import type { Etcd } from './etcd.ts';

/** The pause between two requests (P6.1), and the time limit of each. */
const askEveryMs = 10_000;
/** `herald status` shows this in place of a failed write, so it has etcd's words, which scripts may look for. */
const text =
  'etcd is full (alarm NOSPACE, etcdserver: mvcc: database space exceeded), so jobs stop, and a restarted elector cannot rejoin';

interface SpaceContext {
  readonly clock: Clock;
  readonly conditions: Conditions;
  readonly etcd: Pick<Etcd, 'isFull'>;
  readonly logger: Logger;
}

/** Resolves when `signal` has aborted, and never rejects. */
export async function watchSpace(context: SpaceContext, signal: AbortSignal): Promise<void> {
  const { clock, conditions, etcd, logger } = context;
  const fields = { condition: 'ETCD_FULL' };
  for (;;) {
    await clock.sleep(askEveryMs, signal);
    if (signal.aborted) return;
    // The last answer stands if this request fails. The campaign reports an etcd that does not answer.
    const isFull = await etcd.isFull(askEveryMs).catch(() => undefined);
    if (isFull === undefined) continue;
    const isLogDue = isFull ? conditions.set('ETCD_FULL', { text }) : conditions.clear('ETCD_FULL');
    if (isLogDue && isFull) logger.warn(fields, text);
    else if (isLogDue) logger.info(fields, 'etcd no longer reports that it is full');
  }
}
