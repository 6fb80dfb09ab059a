/**
 * Names the operator of a command that writes directly to etcd. No elector is involved that could
 * check the operator's certificate.
 */
import { hostname, userInfo } from 'node:os';
import { limits } from '@herald/core';
import { printableText } from '@herald/wire';

/** The name in the certificate, or else `user@host`. */
export function operatorName(certified: string | undefined): string {
  return certified ?? printableText(`${userName()}@${hostname()}`, limits.nameBytesMax);
}

function userName(): string {
  try {
    return userInfo().username;
  } catch {
    // A container can run with a user id that has no name.
    return String(process.getuid?.() ?? 'unknown');
  }
}
