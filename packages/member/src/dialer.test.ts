import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { describe, it } from 'node:test';
import { linkId, parseAddress } from '@herald/core';
import type { CloseCause } from '@herald/core';
import { listenOnLoopback } from '@herald/testbed';
import { causeIn, Dialer } from './dialer.ts';
import { FrameCounter } from './frame-counter.ts';

describe('a dial', () => {
  it('for a look ends when the connection is accepted, and is refused if no process listens', async () => {
    const server = createServer((socket) => socket.resume());
    const port = await listenOnLoopback(server);
    const look = (): Promise<CloseCause> =>
      new Promise((resolve, reject) => {
        const dialer = new Dialer(undefined, new FrameCounter(), {
          dialed: () => {
            reject(new Error('a look opens no stream'));
          },
          failed: (_link, _reason, cause) => {
            resolve(cause);
          },
        });
        const address = parseAddress(`127.0.0.1:${port}`);
        dialer.dial({ kind: 'dial', link: linkId(1), address, how: 'look' });
      });
    assert.equal(await look(), 'ended');
    server.close();
    await once(server, 'close');
    assert.equal(await look(), 'refused');
  });

  it('that fails on this machine is not blamed on the peer', () => {
    const causes = {
      'connect ECONNREFUSED 10.0.0.1:7400': 'refused',
      'connect EHOSTUNREACH 10.0.0.1:7400': 'lost',
      'connect ENETUNREACH 10.0.0.1:7400': 'lost',
      'connect ETIMEDOUT 10.0.0.1:7400': 'lost',
      'connect EMFILE 10.0.0.1:7400 - Local (undefined:undefined)': 'ended',
      'No connection established. Last error: connect EADDRNOTAVAIL 10.0.0.1:7400': 'ended',
      'connect EPERM 10.0.0.1:7400': 'ended',
    };
    for (const [reason, cause] of Object.entries(causes)) assert.equal(causeIn(reason), cause);
  });
});
