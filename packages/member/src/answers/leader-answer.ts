/** Builds a member's responses to requests for the leader and for the list of elections. */
import {
  ageMs,
  isBehind,
  recordStatus,
  type Address,
  type ElectionName,
  type LinkView,
  type Version,
} from '@herald/core';
import type { Engine } from '@herald/core/engine';
import { answerFieldsOf, type KnownElection, type LeaderAnswer } from '@herald/wire';

const suggestedAddressesMax = 5;

/** @param minVersion The newest record version that the caller has seen. */
export function leaderAnswer(
  engine: Pick<Engine, 'held' | 'links' | 'self'>,
  election: ElectionName,
  minVersion: Version | undefined,
  nowMs: number,
): LeaderAnswer {
  const held = engine.held(election);
  const version = held?.sealed.record.version;
  // A client that knows no record yet sends a bare `minEpoch` with the lineage 0, and without a sequence.
  const isBare = minVersion?.lineage === 0 && minVersion.sequence === 0n;
  const behind = isBehind(isBare && version ? { ...version, lineage: 0 } : version, minVersion);
  const ask = behind ? suggestedAddresses(engine.links()) : [];
  // List the fields one by one, because an object spread costs an overloaded member measurable CPU.
  const { carried, sentAtMs, status, validForMs } = answerFieldsOf(held, nowMs);
  return { status, carried, validForMs, sentAtMs, behind, ask, nodeId: engine.self.nodeId };
}

export function knownElections(
  engine: Pick<Engine, 'elections' | 'held'>,
  nowMs: number,
): readonly KnownElection[] {
  return engine.elections().flatMap((election) => {
    const held = engine.held(election);
    if (held === undefined) return [];
    const hasLeader = recordStatus(held, nowMs) === 'current';
    return { election, hasLeader, ageMs: ageMs(held, nowMs) };
  });
}

/**
 * The peers to suggest to a caller that has seen a newer leader record than this member. Electors come first, because
 * they are the first to learn of leader changes.
 */
function suggestedAddresses(links: readonly LinkView[]): Address[] {
  return [...links]
    .sort((a, b) => Number(b.peer.role === 'elector') - Number(a.peer.role === 'elector'))
    .slice(0, suggestedAddressesMax)
    .map((link) => link.peer.address);
}
