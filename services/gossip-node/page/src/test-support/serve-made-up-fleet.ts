/** A development server that answers like a node with a simulated fleet. Each request gets a new leader. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { madeUpFleet } from './made-up-fleet.ts';
import { madeUpHistory } from './made-up-history.ts';

const renewEveryMs = 1_000;

export function serveMadeUpFleet(size: number) {
  return ({ url = '' }: IncomingMessage, response: ServerResponse, next: () => void): void => {
    const { census, ...parts } = madeUpFleet(size);
    if (url.startsWith('/livez')) {
      response.end('ok');
    } else if (url.includes('/convergence')) {
      response.setHeader('content-type', 'application/json').end(JSON.stringify(census));
    } else if (url.endsWith('/history')) {
      const history = madeUpHistory(url.split('/').at(-2) ?? '');
      response.setHeader('content-type', 'application/json').end(JSON.stringify(history));
    } else if (url.startsWith('/v1/overview')) {
      response.setHeader('content-type', 'text/event-stream');
      const send = (event: string, data: unknown): void => {
        response.write(`event: ${event}\ndata: ${JSON.stringify(data)}\n\n`);
      };
      send('node', {
        cluster: 'made-up',
        nodeId: 'node-1',
        version: '0',
        lab: false,
        nowMs: Date.now(),
      });
      for (const [event, data] of Object.entries(parts)) send(event, data);
      const timer = setInterval(() => send('elections', parts.elections), renewEveryMs);
      response.on('close', () => clearInterval(timer));
    } else {
      next();
    }
  };
}
