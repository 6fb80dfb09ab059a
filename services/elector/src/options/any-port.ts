/**
 * Several electors with the same options on one machine. Each takes the lowest free port, so that it usually has the
 * same port after a restart, and the same default id.
 */
import type { NodeId } from '@herald/core';
import { MemberError, processNodeId } from '@herald/member';
import { electorPorts, isHostAlone } from '@herald/program/embedding';
import type { GivenOptions } from './settings.ts';

/**
 * Calls `start` with one port after the other, until one is free. If the options name a port, others expect the elector
 * there, so `start` is called once, without a port.
 */
export async function onAnyPort<Started>(
  { advertise, listen }: GivenOptions,
  start: (port?: number) => Promise<Started>,
): Promise<Started> {
  const namesPort = [listen, advertise].some(
    (given: unknown) => given !== undefined && given !== null && !isHostAlone(given),
  );
  if (namesPort) return await start();
  for (const port of electorPorts) {
    try {
      return await start(port);
    } catch (error) {
      if (!(error instanceof MemberError && error.code === 'ADDRESS_IN_USE')) throw error;
    }
  }
  const range = `${electorPorts.at(0)} to ${electorPorts.at(-1)}`;
  throw new MemberError('ADDRESS_IN_USE', `all ports from ${range} are in use`);
}

export interface ReservedId {
  readonly id: NodeId;
  readonly release: () => void;
}

const takenOrdinals = new Set<number>();

/** Reserves the lowest free default id for an elector that listens on port 0. */
export function reserveIdForPortZero(): ReservedId {
  let ordinal = 1;
  while (takenOrdinals.has(ordinal)) ordinal++;
  takenOrdinals.add(ordinal);
  return { id: processNodeId(ordinal), release: () => void takenOrdinals.delete(ordinal) };
}
