import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { once } from 'node:events';
import { syncBuiltinESMExports } from 'node:module';
import { createServer } from 'node:net';
import { describe, it } from 'node:test';
import { linkId, parseAddress, type CloseCause } from '@herald/core';
import { eventually, listenOnLoopback } from '@herald/testbed';
import { lateLookUpOf } from '@herald/wire/look-up-host';
import { closeCauseOf, Dialer } from './dialer.ts';
import { FrameCounter } from './frame-counter.ts';

describe('Dialer', () => {
  it('reports a TCP check as "ended" if the port is open, and as "refused" if it is closed', async () => {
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

  it('counts a slow DNS lookup as a peer failure only if an earlier lookup of that host failed', async (t) => {
    let fail = (): void => undefined;
    const unanswered = () =>
      new Promise((_, reject) => {
        fail = () => reject(Object.assign(new Error('no such name'), { code: 'ENOTFOUND' }));
      });
    t.mock.method(dns, 'lookup', unanswered);
    syncBuiltinESMExports();
    t.after(() => {
      t.mock.restoreAll();
      syncBuiltinESMExports();
    });
    const causes: CloseCause[] = [];
    const dialer = new Dialer(undefined, new FrameCounter(), {
      dialed: () => assert.fail('the name has no address'),
      failed: (_link, _reason, cause) => causes.push(cause),
    });
    const address = parseAddress('slow.test:7400');
    dialer.dial({ kind: 'dial', link: linkId(1), address, how: 'look' });
    dialer.dial({ kind: 'dial', link: linkId(2), address, how: 'link' });
    await eventually('both dials to end', () => causes.length === 2);
    fail();
    await eventually('the look-up to end', () => lateLookUpOf('slow.test') === undefined);
    dialer.dial({ kind: 'dial', link: linkId(3), address, how: 'look' });
    await eventually('a second of waiting', () =>
      / [1-9]\d*\./.test(lateLookUpOf('slow.test') ?? ''),
    );
    fail();
    await eventually('the third dial to end', () => causes.length === 3);
    assert.deepEqual(causes, ['ended', 'ended', 'lost']);
  });

  it('does not count local errors such as EMFILE as peer failures', () => {
    const causes = {
      'connect ECONNREFUSED 10.0.0.1:7400': 'refused',
      'connect EHOSTUNREACH 10.0.0.1:7400': 'lost',
      'connect ENETUNREACH 10.0.0.1:7400': 'lost',
      'connect ETIMEDOUT 10.0.0.1:7400': 'lost',
      'connect EMFILE 10.0.0.1:7400 - Local (undefined:undefined)': 'ended',
      'No connection established. Last error: connect EADDRNOTAVAIL 10.0.0.1:7400': 'ended',
      'connect EPERM 10.0.0.1:7400': 'ended',
    };
    for (const [reason, cause] of Object.entries(causes)) assert.equal(closeCauseOf(reason), cause);
  });
});
