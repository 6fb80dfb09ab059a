import type { Server, Socket } from 'node:net';
import type { Logger } from './log/logger.ts';

/**
 * Refuses connections beyond `max`, and logs that once, until half of them have closed.
 *
 * @returns the open connections
 */
export function limitConnections(
  server: Server,
  max: number,
  protocol: string,
  logger: Logger,
): ReadonlySet<Socket> {
  const open = new Set<Socket>();
  let hasWarned = false;
  server.maxConnections = max;
  server.on('connection', (socket) => {
    hasWarned &&= open.size > max / 2;
    open.add(socket.once('close', () => open.delete(socket)));
  });
  server.on('drop', () => {
    if (!hasWarned) logger.warn({ max }, `${protocol} connection refused: there are too many`);
    hasWarned = true;
  });
  return open;
}
