/** Finds the etcd to which a command may write the mark. */
import { ProcessError } from '@herald/program';
import { isElectorError } from '../errors.ts';
import type { Etcd, KeysRead } from '../etcd/etcd.ts';

interface Reached {
  readonly endpoint: string;
  readonly etcd: Etcd;
  readonly read: KeysRead;
}

/**
 * Asks all endpoints, and returns the first one that answers. If one of them were a restored copy
 * of the others, a raise there would let both etcds have a leader.
 */
export async function reachOneEtcd(
  endpoints: readonly string[],
  reach: (endpoint: string) => Promise<Reached>,
): Promise<Reached> {
  const outcomes = await Promise.allSettled(endpoints.map(reach));
  const [first, ...others] = outcomes.flatMap((each) =>
    each.status === 'fulfilled' ? [each.value] : [],
  );
  if (first === undefined) {
    const errors = outcomes.map((each): unknown => each.status === 'rejected' && each.reason);
    // A refusal tells more than a dead entry.
    throw errors.find((error) => isElectorError(error, 'ETCD_REFUSED')) ?? errors[0];
  }
  const stranger = others.find(({ read }) => read.clusterId !== first.read.clusterId);
  if (stranger === undefined) return first;
  const message =
    `--etcd: ${first.endpoint} and ${stranger.endpoint} belong to different clusters, ` +
    'so nothing was changed: name only members of one';
  throw new ProcessError('FAILED', message);
}
