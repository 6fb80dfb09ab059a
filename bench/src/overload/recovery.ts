/**
 * Computes the recovery from an outage out of what copies and clients recorded, all on the machine's monotonic clock.
 */

export interface HeldLeadership {
  readonly epoch: bigint;
  readonly beginMs: number;
  /** Absent while it lasts. */
  readonly endMs?: number;
}

/** What a watch reported. It holds until the next update. */
export interface ClientUpdate {
  readonly atMs: number;
  /** Undefined without a current leader. */
  readonly epoch: bigint | undefined;
}

/** Times count from the return of etcd. A time is undefined if its event did not happen. */
export interface Recovery {
  readonly ledMs: number | undefined;
  /** The time until all clients at once named a leadership that was still valid. */
  readonly knownMs: number | undefined;
  /** Leaderships that began after the outage, and ended. */
  readonly lost: number;
}

/** The outage must be longer than a lease, so that no leadership outlasts it. Events after `endMs` are ignored. */
export function recoveryOf(
  leaderships: readonly HeldLeadership[],
  clients: readonly (readonly ClientUpdate[])[],
  backMs: number,
  endMs: number,
): Recovery {
  const begun = leaderships
    .filter(({ beginMs }) => beginMs >= backMs && beginMs <= endMs)
    .toSorted((a, b) => a.beginMs - b.beginMs);
  const known = begun.flatMap((each) => whenAllKnew(each, clients, endMs) ?? []);
  const sinceBack = (atMs: number | undefined) => (atMs === undefined ? undefined : atMs - backMs);
  return {
    ledMs: sinceBack(begun[0]?.beginMs),
    knownMs: sinceBack(known[0]),
    lost: begun.filter((each) => (each.endMs ?? Infinity) <= endMs).length,
  };
}

function whenAllKnew(
  { epoch, beginMs, endMs = Infinity }: HeldLeadership,
  clients: readonly (readonly ClientUpdate[])[],
  limitMs: number,
): number | undefined {
  const updates = clients
    .flatMap((own, client) => own.map((update) => ({ ...update, client })))
    .filter(({ atMs }) => atMs <= Math.min(endMs, limitMs))
    .sort((a, b) => a.atMs - b.atMs);
  const knowing = new Set<number>();
  for (const [index, update] of updates.entries()) {
    if (update.epoch === epoch) knowing.add(update.client);
    else knowing.delete(update.client);
    // Clients may hear of a leadership before its loop begins. A leader may also regain its epoch after an outage.
    const holdsUntilMs = updates[index + 1]?.atMs ?? Infinity;
    if (knowing.size === clients.length && holdsUntilMs > beginMs)
      return Math.max(update.atMs, beginMs);
  }
  return undefined;
}
