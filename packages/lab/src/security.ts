/** The credentials of a lab's processes: a folder of keys for each, or none. */
import { join } from 'node:path';
import { openCredentials, type RecordCheck, type TlsKeeper } from '@herald/wire';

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

export function electorSecurityFlags(keys: KeysFolder, id: string): readonly string[] {
  return keys === undefined ? ['--insecure'] : ['--keys', join(keys, id)];
}
