/**
 * The lies that a member can tell about others, each as strong as the protocol allows.
 *
 * They keep a dead process listed for up to 15 s, a vanished machine for up to 60 s, and either for 5 s after each new
 * address that is claimed for it. Up to 256 invented members for each of the liar's links are listed for up to half a
 * minute, and delay real newcomers. Invented dead members stay until they are forgotten, or displaced by live ones.
 */
import {
  memberState,
  parseAddress,
  parseNodeId,
  type MemberRecord,
  type MembersFrame,
} from '@herald/core';
import type { Simulation } from './simulation.ts';

/** Forges a record from the genuine one. */
export type Lie = (known: MemberRecord) => MemberRecord;

export const lies = {
  'that it is suspected': ({ incarnation, state }) => ({
    state,
    incarnation: incarnation + 1,
    suspected: true,
  }),
  'that it refutes': ({ incarnation, state }) => ({
    state,
    incarnation: incarnation + 2,
    suspected: false,
  }),
  'that it left': ({ state }) => fresh({ ...state, status: 'left', version: state.version + 1 }),
  'that it says otherwise': ({ state }) =>
    fresh({ ...state, facts: { ...state.facts, zone: 'nowhere' } }),
  'that it restarted elsewhere': ({ state }) => {
    const { contact } = state;
    const generation = contact.generation + 1;
    return fresh({ ...state, contact: { ...contact, generation, address: nowhere(1) } });
  },
} as const satisfies Record<string, Lie>;

/** Sends this lie about the given members to all neighbours of the liar. */
export function spreadLie(
  simulation: Simulation,
  liar: number,
  lie: Lie,
  about: readonly number[],
): void {
  const { engine } = simulation.host(liar);
  const records = about.flatMap(
    (index) => engine.member(simulation.host(index).contact.nodeId) ?? [],
  );
  send(simulation, liar, records.map(lie));
}

/** Announces members that do not exist, at unused addresses. */
export function inventMembers(
  simulation: Simulation,
  liar: number,
  first: number,
  count: number,
): void {
  const inventions = Array.from({ length: count }, (_, index) =>
    fresh({
      contact: {
        nodeId: parseNodeId(`nobody-${first + index}`),
        generation: 1,
        address: nowhere(first + index),
        role: 'node',
      },
      version: 1,
      status: 'up',
      facts: { zone: '', build: '', metadata: {} },
    }),
  );
  send(simulation, liar, inventions);
}

const statesPerFrame = 64;

function send(simulation: Simulation, liar: number, records: readonly MemberRecord[]): void {
  for (let start = 0; start < records.length; start += statesPerFrame) {
    const states = records
      .slice(start, start + statesPerFrame)
      .map(({ state, incarnation, suspected }) => {
        return { state, incarnation, suspected, unreachableForMs: 0 };
      });
    const none = { liveness: [], wants: [], buckets: [], more: false };
    const frame: MembersFrame = { kind: 'members', states, ...none };
    for (const { id } of simulation.host(liar).engine.links())
      simulation.sendForged(liar, id, frame);
  }
}

function fresh(state: Parameters<typeof memberState>[0]): MemberRecord {
  return { state: memberState(state), incarnation: 0, suspected: false };
}

function nowhere(index: number) {
  return parseAddress(`nowhere-${index}:7400`);
}
