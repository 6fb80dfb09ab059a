/**
 * etcd can revoke a lease that was renewed (etcd-io/etcd#12528). It then elects the first standby while the former
 * leader's deadline is still ahead, and no elector can know that immediately. This file checks what is still promised
 * in that case: a leader stops as soon as its elector hears of a successor.
 */
import { compareTokens, type FencingToken } from '@herald/elector';
import type { AppliedRecord, SeenLeadership } from './programs/protocol.ts';

interface TokenArrival {
  readonly token: FencingToken;
  readonly atMs: number;
}

export class Overlaps {
  /** By member and election: when it knew of each leadership, or of a later one. */
  readonly #news = new Map<string, TokenArrival[]>();
  /** The overlaps that were excused, including those of earlier rows. */
  readonly #excused = new Set<string>();
  #mayBe = false;
  /** The longest overlap since the row began. */
  longestMs = 0;

  begin(mayBe: boolean): void {
    this.#mayBe = mayBe;
    this.longestMs = 0;
  }

  /** @param record as the member applied it */
  addUpdate(
    memberId: string,
    { record, atMs }: { readonly record: AppliedRecord; readonly atMs: number },
  ): void {
    const place = `${memberId} ${record.election}`;
    const news = this.#news.get(place) ?? [];
    this.#news.set(place, news);
    const { lineage, epoch } = record.version;
    const last = news.at(-1)?.token;
    if (last !== undefined && compareTokens({ lineage, epoch }, last) <= 0) return;
    news.push({ token: { lineage, epoch }, atMs });
  }

  readonly isExcused = (earlier: SeenLeadership, later: SeenLeadership): boolean => {
    const pair = [earlier, later].map(({ lineage, epoch }) => `${lineage}.${epoch}`).join(' ');
    const id = `${earlier.election} ${pair}`;
    if (this.#excused.has(id)) return true;
    const news = this.#news.get(`${earlier.electorId} ${earlier.election}`) ?? [];
    const update = news.find(({ token }) => compareTokens(token, later) >= 0);
    if (!this.#mayBe || update === undefined || earlier.lastMs > update.atMs) return false;
    this.#excused.add(id);
    this.longestMs = Math.max(this.longestMs, earlier.lastMs - later.firstMs);
    return true;
  };
}
