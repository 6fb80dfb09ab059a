/**
 * Opens the port of a member. grpc-js could do that, but would neither count connections nor report
 * why it cannot listen.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { hostToListenOn, joinAddress } from '@herald/core';
import { localFailures } from '@herald/wire';
import { MemberError } from '../base/errors.ts';
import type { MemberSettings } from '../base/options.ts';

const unresolvedHostMessage = (code: string): string =>
  `its name cannot be resolved (${code}); choose an address of this machine`;

const messagesByErrorCode: Readonly<Record<string, string>> = {
  EADDRNOTAVAIL: 'it is not an address of this machine (EADDRNOTAVAIL); choose one that is',
  EAFNOSUPPORT:
    'this machine does not support its IP version (EAFNOSUPPORT); choose another address',
  EACCES: 'this user may not bind it (EACCES); choose a port above 1023',
  ENOTFOUND: unresolvedHostMessage('ENOTFOUND'),
  EAI_AGAIN: unresolvedHostMessage('EAI_AGAIN'),
  EMFILE: localFailures.EMFILE,
  ENFILE: localFailures.ENFILE,
};

/** @throws MemberError `ADDRESS_IN_USE` or `LISTEN_FAILED`. */
export async function listenOn({ host, port }: MemberSettings['listen']): Promise<Server> {
  // Without `exclusive`, node:cluster workers would share the port and receive each other's connections.
  const listener = createServer().listen({ port, host: hostToListenOn(host), exclusive: true });
  try {
    await once(listener, 'listening');
    return listener;
  } catch (cause) {
    const target = joinAddress({ host, port });
    const { code, message } = cause as NodeJS.ErrnoException;
    const reason = code === undefined ? message : (messagesByErrorCode[code] ?? code);
    throw code === 'EADDRINUSE'
      ? new MemberError('ADDRESS_IN_USE', `${target} is in use by another process`, { cause })
      : new MemberError('LISTEN_FAILED', `cannot listen on ${target}: ${reason}`, {
          cause,
        });
  }
}
