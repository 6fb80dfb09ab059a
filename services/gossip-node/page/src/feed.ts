/**
 * Follows the node's stream of events. The browser notices if the connection is closed, and this
 * module notices if it goes silent.
 */
import type {
  ElectionFacts,
  ElectionReport,
  Leases,
  MemberSummary,
  NodeFacts,
  PastEvent,
  VerdictFacts,
} from './contract.ts';
import { parseVisible } from './texts.ts';

/**
 * After this long without an event, the page checks whether the node still answers. A leader renews
 * its record every second, so such a silence is unusual.
 */
const silenceMs = 3_000;
const answerWithinMs = 2_000;
const tryAgainMs = 2_000;
/**
 * A stream that is silent for this long is reopened even if the node answers other requests,
 * because a load balancer may have dropped the stream's connection.
 */
const replaceSilentMs = 20_000;
const asleepMs = 1_000;

const parts = ['node', 'verdict', 'reports', 'elections', 'leases', 'members', 'timeline'] as const;

export interface News {
  readonly node?: NodeFacts;
  readonly elections: readonly ElectionFacts[];
  /** When the elections were received, by this machine's monotonic clock. */
  readonly electionsAtMs: number;
  /** Added to this machine's monotonic clock, it gives the node's time of day. */
  readonly dayOffsetMs: number;
  readonly verdict: VerdictFacts;
  readonly reports: readonly ElectionReport[];
  readonly members: readonly MemberSummary[];
  readonly timeline: readonly PastEvent[];
  /** Whether the node has yet to send its first state. Until then the empty lists must not be shown. */
  readonly isConnecting: boolean;
  /** When the node was last heard. Undefined while connected. */
  readonly lostSinceMs?: number | undefined;
}

export const noNews: News = {
  elections: [],
  electionsAtMs: 0,
  dayOffsetMs: 0,
  verdict: { kind: 'unknown', headline: '', findings: [] },
  reports: [],
  members: [],
  timeline: [],
  isConnecting: true,
};

/** @param passedMs The time since the elections were brought up to date. */
export function renewed(
  elections: readonly ElectionFacts[],
  leases: Leases,
  passedMs: number,
): readonly ElectionFacts[] {
  return elections.map(({ unheardMs, ...facts }, index) => {
    const [ageMs, validForMs] = leases[index] ?? [facts.ageMs + passedMs, 0];
    // A leader with a lease may have been heard since. The node tells that when the lease ends.
    const unheard = validForMs === 0 &&
      unheardMs !== undefined && { unheardMs: unheardMs + passedMs };
    return { ...facts, ageMs, validForMs, sinceMs: facts.sinceMs + passedMs, ...unheard };
  });
}

export function followNode(onNews: (news: News) => void): () => void {
  let news = noNews;
  let source: EventSource | undefined;
  /** When the stream was opened, or its last event arrived. */
  let lastEventMs = 0;
  let lastSignMs = performance.now();
  /**
   * Time of day minus monotonic time. It jumps if the machine was suspended, because the monotonic clock stood still.
   */
  let offsetMs = Date.now() - lastSignMs;
  const update = (change: Partial<News>): void => {
    news = { ...news, ...change };
    onNews(news);
  };
  const lose = (): void => {
    if (news.lostSinceMs === undefined) update({ lostSinceMs: lastSignMs });
  };
  const open = (): void => {
    source?.close();
    source = new EventSource('v1/overview');
    lastEventMs = performance.now();
    source.addEventListener('error', lose);
    for (const part of parts) {
      source.addEventListener(part, ({ data }: MessageEvent<string>) => {
        lastSignMs = lastEventMs = performance.now();
        const value = parseVisible(data);
        // After connecting, the node sends the timeline last, so the page then has everything.
        const isConnecting = news.isConnecting && part !== 'timeline';
        update({
          ...(part === 'leases'
            ? {
                elections: renewed(
                  news.elections,
                  value as Leases,
                  lastSignMs - news.electionsAtMs,
                ),
              }
            : { [part]: value }),
          ...((part === 'elections' || part === 'leases') && { electionsAtMs: lastSignMs }),
          ...(part === 'node' && { dayOffsetMs: (value as NodeFacts).nowMs - lastSignMs }),
          isConnecting,
          lostSinceMs: undefined,
        });
      });
    }
  };
  const check = async (): Promise<void> => {
    const nowMs = performance.now();
    const wasAsleep = Date.now() - nowMs - offsetMs > asleepMs;
    offsetMs = Date.now() - nowMs;
    if (wasAsleep) {
      // The machine was suspended, so reconnect. Events that are waiting on the old connection may
      // date from the start of the suspension.
      lose();
      open();
      return;
    }
    const isLost = news.lostSinceMs !== undefined;
    if (nowMs - lastEventMs > (isLost ? tryAgainMs : replaceSilentMs)) open();
    if (isLost || nowMs - lastSignMs < silenceMs) return;
    const answer = await fetch('livez', { signal: AbortSignal.timeout(answerWithinMs) }).catch(
      () => undefined,
    );
    if (answer?.ok === true) lastSignMs = Math.max(lastSignMs, nowMs);
    else lose();
  };
  open();
  const timer = setInterval(() => void check(), 1_000);
  return () => {
    clearInterval(timer);
    source?.close();
  };
}
