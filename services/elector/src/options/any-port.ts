/**
 * Several electors with the same options on one machine. Each takes the lowest free port, so that it usually has the
 * same port after a restart, and the same default id.
 */
import { parseAddress, type NodeId } from '@herald/core';
import { defaultNodeId, MemberError, processNodeId } from '@herald/member';
import { electorPorts, isHostAlone } from '@herald/program/embedding';
import { neighboursOf } from '../admission/neighbours.ts';
import type { StartSettings } from './elector-keys.ts';
import type { GivenOptions } from './settings.ts';

/**
 * Calls `start` with the settings for one port after the other, until one is free. If the options name a port, others
 * expect the elector there, so `start` is called once.
 */
export async function onAnyPort<Settings extends StartSettings, Started>(
  options: GivenOptions,
  settings: Settings,
  untilClosed: DisposableStack,
  start: (settings: Settings) => Promise<Started>,
): Promise<Started> {
  const { tls } = settings.keys.credentials;
  const hasDefaultId = (options.id ?? tls?.identity.name) === undefined;
  if (hasDefaultId && settings.listen.port === 0)
    return await start({ ...settings, id: reserveIdForPortZero(untilClosed) });
  const namesPort = [options.listen, options.advertise].some(
    (given: unknown) => given !== undefined && given !== null && !isHostAlone(given),
  );
  if (namesPort) return await start(settings);
  for (const port of electorPorts) {
    const listen = { ...settings.listen, port };
    const advertise =
      settings.advertise && parseAddress(settings.advertise.replace(/\d+$/, `${port}`));
    const byPort = hasDefaultId && {
      id: defaultNodeId(port),
      neighbours: neighboursOf(listen, tls),
    };
    try {
      return await start({ ...settings, advertise, listen, ...byPort });
    } catch (error) {
      if (!(error instanceof MemberError && error.code === 'ADDRESS_IN_USE')) throw error;
    }
  }
  const range = `${electorPorts.at(0)} to ${electorPorts.at(-1)}`;
  throw new MemberError('ADDRESS_IN_USE', `all ports from ${range} are in use`);
}

const takenOrdinals = new Set<number>();

/** Reserves the lowest free default id for an elector that listens on port 0. */
function reserveIdForPortZero(untilClosed: DisposableStack): NodeId {
  let ordinal = 1;
  while (takenOrdinals.has(ordinal)) ordinal++;
  takenOrdinals.add(ordinal);
  untilClosed.defer(() => void takenOrdinals.delete(ordinal));
  return processNodeId(ordinal);
}
