/**
 * Cuts this process off from the network, and reconnects it. While it is cut off, existing and new
 * connections in both directions are reset. This is done inside the process, so it needs neither
 * privileges nor a proxy.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

const sockets = new Set<Socket>();
let isCutOff = false;

function watch(message: unknown): void {
  const { socket } = message as { readonly socket: Socket };
  sockets.add(socket);
  socket.once('close', () => sockets.delete(socket));
  // Destroy the socket only in the next tick, after `connect` was called, because `connect` would
  // reopen a destroyed socket.
  if (isCutOff) process.nextTick(() => socket.destroy());
}

/** Call this before the process opens its first connection. */
export function watchConnections(): void {
  for (const channel of ['net.client.socket', 'net.server.socket']) subscribe(channel, watch);
}

export function setCutOff(value: boolean): void {
  isCutOff = value;
  if (isCutOff) for (const socket of [...sockets]) socket.destroy();
}
