/**
 * Hands a leadership over to a named candidate. In etcd the lowest create revision leads, so the candidates in between have to
 * give up their keys and create new ones. The leader deletes those keys while its own still exists, so none of these
 * candidates can lead. They notice it as they notice every loss of their key. Then the leader steps down.
 */
import type { ElectionName, FencingToken, NodeId } from '@herald/core';
import type { Clock } from '../clock.ts';
import { pace } from '../config.ts';
import { ElectorError } from '../errors.ts';
import type { Etcd, EtcdKey } from '../etcd/etcd.ts';
import type { Gossip } from '../gossip.ts';
import { hasSuccessor } from '../campaign/decide.ts';
import type { CandidateKey } from '../campaign/election-cache.ts';

/**
 * Makes `to` the first standby.
 *
 * @param leader The own key, which is the lowest.
 * @throws ElectorError `HAND_OVER_REFUSED` that says why `to` cannot follow; then nothing was changed
 */
export async function moveToFront(
  { etcd, gossip }: { readonly etcd: Etcd; readonly gossip: Gossip },
  line: readonly CandidateKey[],
  leader: Pick<EtcdKey, 'key' | 'createRevision'>,
  to: string,
): Promise<void> {
  const between = candidatesBefore(line, leader, to);
  const facts = gossip.members().members.find(({ contact }) => contact.nodeId === to)?.facts;
  if (facts?.reachability !== 'reachable' || facts.suspected || facts.status !== 'up') {
    throw refused(`${to} is on standby, but does not answer`);
  }
  for (const { key } of between) await etcd.remove(key, leader);
}

/** The candidates that would lead before `to` does, without the leader. */
export function candidatesBefore(
  line: readonly CandidateKey[],
  leader: Pick<EtcdKey, 'createRevision'>,
  to: string,
): readonly CandidateKey[] {
  // One that was killed and started again can have two keys. The last one is the living one's.
  const place = line.findLastIndex(({ proposal }) => proposal.leader.id === to);
  const named = line[place];
  if (named === undefined) throw refused(`${to} is not on standby`);
  if (named.createRevision === leader.createRevision) throw refused(`${to} leads already`);
  const between = line
    .slice(0, place)
    .filter(({ createRevision }) => createRevision !== leader.createRevision);
  const foreign = between.find(({ proposal }) => proposal.kind === 'foreign');
  if (foreign === undefined) return between;
  throw refused(`${foreign.proposal.leader.id} is ahead of ${to}, and is not Herald's`);
}

/** Who leads after that leadership, as soon as the tier knows; undefined: nobody within 4 s. */
export async function successorOf(
  { clock, gossip }: { readonly clock: Clock; readonly gossip: Gossip },
  election: ElectionName,
  ended: FencingToken,
): Promise<NodeId | undefined> {
  using late = clock.timeout(pace.successorMs);
  while (!late.signal.aborted) {
    const record = gossip.leader(election)?.sealed.record;
    if (record?.kind === 'leader' && hasSuccessor(ended, record.version)) return record.leader.id;
    await clock.sleep(pace.successorPollMs, late.signal);
  }
  return undefined;
}

function refused(why: string): ElectorError {
  return new ElectorError('HAND_OVER_REFUSED', why);
}
