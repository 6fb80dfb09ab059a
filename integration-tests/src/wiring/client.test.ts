/** The parts that limit the load of clients have their own tests. These show that real clients and members use them. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import { Metadata, ServerInterceptingCall, status, type ServerInterceptor } from '@grpc/grpc-js';
import { CertificateAuthority } from '@herald/certs';
import { createClient } from '@herald/client';
import { splitAddress } from '@herald/core';
import { eventually, patienceMs, TcpProxy } from '@herald/testbed';
import { ask, keeperOf, leaderRecord, startMember } from '../test-support/tls-party.ts';

const election = 'payments';

describe('real clients and members', () => {
  it('P13.5: a client does not ask a member again during its push-back', async () => {
    const metadata = new Metadata();
    metadata.set('grpc-retry-pushback-ms', '30000');
    let requests = 0;
    const overloaded: ServerInterceptor = (_method, call) =>
      new ServerInterceptingCall(call, {
        start: () => {
          requests++;
          call.sendStatus({ code: status.RESOURCE_EXHAUSTED, details: 'overloaded', metadata });
        },
      });
    await using node = await startMember('node', 'node', undefined, {
      server: { interceptors: [overloaded] },
    });
    await using client = createClient({
      seeds: [node.address],
      election,
      insecure: true,
      // A slow refusal must not cause a second request.
      attemptTimeoutMs: patienceMs,
      hedgeDelayMs: patienceMs,
    });
    client.follow(() => undefined);
    await eventually('the first request', () => requests > 0);

    await assert.rejects(client.getLeader({ timeoutMs: 1_500 }));
    assert.equal(requests, 1);
  });

  it('P13.2: a client closes the connection to its seed when it has moved to two nodes', async () => {
    await using elector = await startMember('elector', 'elector', undefined);
    elector.publish(leaderRecord(election, 'elector'));
    await using one = await startMember('one', 'node', undefined, { seeds: [elector.address] });
    await using two = await startMember('two', 'node', undefined, { seeds: [elector.address] });
    await eventually('all to be linked', () =>
      [elector, one, two].every((each) => each.links().length === 2),
    );
    await using seed = await TcpProxy.start(`http://${elector.address}`);
    await using client = createClient({
      seeds: [new URL(seed.endpoint).host],
      election,
      insecure: true,
    });

    client.follow(() => undefined);
    await client.getLeader({ timeoutMs: patienceMs });
    assert.ok(seed.connections > 0);
    await eventually('the connection to the seed to close', () => seed.connections === 0);
  });

  it('P13.6: a member spreads the handshakes of a crowd over turns of its event loop', async (t) => {
    const authority = await CertificateAuthority.create();
    const caller = await keeperOf(authority, 'client');
    await using node = await startMember('node', 'node', await keeperOf(authority, 'node'));
    const sockets = Array.from({ length: 24 }, () => connect(splitAddress(node.address)));
    t.after(() => sockets.map((socket) => socket.destroy()));
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    // Node may accept only one connection in a turn. After this answer it has accepted all earlier ones.
    assert.equal(await ask(node.address, caller.channel('member')), 'ok');

    let waiting = sockets.length;
    const handshakes = Promise.all(
      sockets.map((socket) => {
        const secured = connectTls({
          socket,
          ...caller.material,
          checkServerIdentity: () => undefined,
        });
        secured.on('error', () => undefined); // the test ends by destroying the connection
        return once(secured, 'secureConnect').finally(() => waiting--);
      }),
    );
    let turns = 0;
    for (; waiting > 0; turns++) await nextTurn();
    await handshakes;
    assert.ok(turns >= sockets.length / 2, `${sockets.length} handshakes took ${turns} turns`);
  });
});
