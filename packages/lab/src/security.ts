/** How a lab's processes join its cluster: each with a folder of keys, or with none. */
import { join } from 'node:path';
import { parseAddress, parseClusterName, parseNodeId } from '@herald/core';
import { openCredentials, type RecordCheck, type TlsKeeper } from '@herald/wire';
import { labNames } from './names.ts';

/** The folder that `herald certs` would write; undefined in plain text. */
export type KeysFolder = string | undefined;

export interface PartyKeys {
  readonly tls: TlsKeeper;
  readonly trustedKeys: RecordCheck;
}

/** Undefined in plain text. */
export function readKeys(
  keys: KeysFolder,
  holder: 'node' | 'client' | 'operator',
): PartyKeys | undefined {
  if (keys === undefined) return undefined;
  // The files need no reloading, because they do not change while a lab runs.
  using files = openCredentials({ keys: join(keys, holder) }, { keys: ['tls', 'trustedKeys'] });
  const { tls, trust } = files;
  if (tls === undefined || trust === undefined) throw new Error(`no keys in ${keys}/${holder}`);
  return { tls, trustedKeys: trust };
}

export function nodeOptions(id: string, seeds: readonly string[], keys?: PartyKeys, port = 0) {
  return {
    cluster: parseClusterName(labNames.cluster),
    nodeId: parseNodeId(id),
    listen: { host: labNames.host, port },
    seeds: seeds.map((seed) => parseAddress(seed)),
    ...(keys && { tls: keys.tls, trust: keys.trustedKeys }),
  };
}
