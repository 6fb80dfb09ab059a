/**
 * P10 between members and callers over real sockets: which peers are accepted, which errors the others get, and what
 * happens to links when certificates are replaced. These tests are here because the certificates come from the lab.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Socket } from 'node:net';
import { connect, createServer as createTlsServer, TLSSocket } from 'node:tls';
import { before, test } from 'node:test';
import { credentials } from '@grpc/grpc-js';
import { CertificateAuthority } from '@herald/certs';
import { parseAddress } from '@herald/core';
import { createAskElector } from '@herald/gossip-node';
import { MemberError, type Member } from '@herald/member';
import { eventually, listenOnLoopback, patienceMs, portOf } from '@herald/testbed';
import { channelOptions, NodeClient, TlsKeeper, WireError } from '@herald/wire';
import {
  ask,
  keeperOf,
  KeptLog,
  materialOf,
  startMember,
  unchecked,
  uriOf,
} from '../test-support/tls-party.ts';

let authority: CertificateAuthority;
let foreign: CertificateAuthority;

before(async () => {
  [authority, foreign] = await Promise.all([
    CertificateAuthority.create('ours'),
    CertificateAuthority.create('theirs'),
  ]);
});

function isLinked(member: Member, to: string): boolean {
  return member.links().some(({ peer }) => peer.nodeId === to);
}

test('a member whose greeting does not match its certificate is refused with the reason', async () => {
  const log = new KeptLog();
  await using a = await startMember('a', 'elector', await keeperOf(authority, 'elector', 'a'));
  // The certificate is valid for any node. An elector that used it would fail its own check at start, so a lying keeper
  // bypasses that check.
  const tls = await keeperOf(authority, 'node');
  const liar = new Proxy(tls, {
    get: (target, key): unknown => {
      if (key === 'identity') return { ...target.identity, role: 'elector' };
      const value: unknown = Reflect.get(target, key, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  const options = { seeds: [a.address], logger: log };
  await using b = await startMember('b', 'elector', liar, options);
  await eventually('the refusal', () => log.lines.some((line) => line.includes('that of node/*')));
  assert.ok(!isLinked(a, 'b'));
  assert.ok(!isLinked(b, 'a'));
});

test('a member does not start with the certificate of another member', async () => {
  for (const [role, name] of [
    ['node', 'other'],
    ['elector', 'a'],
    ['client', 'a'],
  ] as const) {
    const tls = await keeperOf(authority, role, name);
    await assert.rejects(startMember('a', 'node', tls), (error) => {
      assert.ok(error instanceof MemberError);
      assert.equal(error.code, 'WRONG_CERTIFICATE');
      assert.match(error.message, /herald:\/\/tls-tests\/node\/a/);
      return true;
    });
  }
});

test('a peer without a trusted certificate is disconnected before HTTP/2, and counted by reason', async () => {
  const log = new KeptLog();
  const tls = await keeperOf(authority, 'node', 'n');
  await using n = await startMember('n', 'node', tls, { logger: log });
  const client = await materialOf(authority, uriOf('client'));
  const stranger = { ...(await materialOf(foreign, uriOf('operator'))), ca: authority.ca };
  const late = await materialOf(authority, {
    uris: [uriOf('operator')],
    expiresAtMs: Date.now() - 1_000,
  });
  assert.equal(await ask(n.address, unchecked(client)), 'ok');
  assert.match(await ask(n.address, unchecked(stranger)), /^14 UNAVAILABLE/);
  assert.match(await ask(n.address, unchecked(late)), /^14 UNAVAILABLE/);
  assert.match(await ask(n.address, unchecked(client, false)), /^14 UNAVAILABLE/);
  assert.match(await ask(n.address, credentials.createInsecure()), /^14 UNAVAILABLE/);
  const { certificateRefusals } = n.stats();
  for (const reason of ['untrusted', 'expired', 'no-certificate', 'not-tls'] as const) {
    assert.ok(
      certificateRefusals[reason] > 0,
      `${reason} in ${JSON.stringify(certificateRefusals)}`,
    );
    assert.ok(
      log.lines.some((line) => line.includes(`"reason":"${reason}"`)),
      reason,
    );
  }
  assert.ok(log.lines.every((line) => line.includes('127.0.0.1')));
});

test('a valid certificate of the wrong role gets PERMISSION_DENIED that names the required role', async () => {
  const tls = await keeperOf(authority, 'node', 'n');
  await using n = await startMember('n', 'node', tls);
  const elsewhere = await materialOf(authority, uriOf('operator', undefined, 'elsewhere'));
  const nobody = await materialOf(authority, { hosts: ['127.0.0.1'] });
  const twofold = await materialOf(authority, { uris: [uriOf('client'), uriOf('operator')] });
  const quoted = await materialOf(authority, {
    uris: [`${uriOf('client')}, URI:${uriOf('operator')}`],
  });
  for (const [material, pattern] of [
    [elsewhere, /PERMISSION_DENIED: ListMembers: .*elsewhere.*this is cluster "tls-tests"/],
    [nobody, /PERMISSION_DENIED: ListMembers: .*no URI herald:\/\/CLUSTER\/ROLE\/NAME/],
    [twofold, /PERMISSION_DENIED: ListMembers: .*more than one herald: URI/],
    [quoted, /PERMISSION_DENIED: ListMembers: the herald: URI of the certificate is malformed/],
  ] as const) {
    assert.match(await ask(n.address, unchecked(material)), pattern);
  }
  const client = unchecked(await materialOf(authority, uriOf('client', 'app')));
  assert.match(
    await ask(n.address, client, 'stepDown'),
    /PERMISSION_DENIED: StepDown: a certificate of role operator is needed, .*client\/app/,
  );
  const operator = unchecked(await materialOf(authority, uriOf('operator')));
  assert.equal(await ask(n.address, operator, 'stepDown'), 'ok');
  for (const other of [client, operator, unchecked(await materialOf(authority, uriOf('node')))]) {
    assert.match(
      await ask(n.address, other, 'pledge'),
      /PERMISSION_DENIED: Pledge: a certificate of role elector is needed/,
    );
  }
  const elector = unchecked(await materialOf(authority, uriOf('elector', 'e')));
  assert.equal(await ask(n.address, elector, 'pledge'), 'ok');
  assert.equal(await ask(n.address, client, 'status'), 'ok');
  assert.equal(await ask(n.address, client, 'confirm'), 'ok');
  const counted = Object.entries(n.stats().certificateRefusals).filter(([, count]) => count > 0);
  assert.deepEqual(counted.map(([reason]) => reason).sort(), [
    'malformed-identity',
    'no-identity',
    'several-identities',
    'wrong-cluster',
    'wrong-role',
  ]);
});

test('a channel trusts a server only if it has the certificate of a member', async () => {
  const client = await keeperOf(authority, 'client');
  for (const [theirs, pattern] of [
    [await materialOf(authority, uriOf('node', 'n')), /^ok$/],
    [await materialOf(foreign, uriOf('node', 'n')), /self-signed certificate/],
  ] as const) {
    // This member trusts both CAs, so only the caller's check of the member can fail.
    const tls = new TlsKeeper({ ...theirs, ca: authority.ca + foreign.ca });
    await using n = await startMember('n', 'node', tls);
    assert.match(await ask(n.address, client.channel('member')), pattern);
    if (pattern.source !== '^ok$') continue;
    const answer = await ask(n.address, client.channel('elector'));
    assert.match(answer, /role elector is needed, and this one is herald:\/\/tls-tests\/node\/n/);
  }
});

test('a member in plain text and one with TLS do not link, and the one with TLS logs why', async () => {
  const log = new KeptLog();
  await using plain = await startMember('plain', 'node', undefined);
  const tls = await keeperOf(authority, 'node', 'b');
  await using b = await startMember('b', 'node', tls, { seeds: [plain.address], logger: log });
  await eventually('a word of it', () => log.lines.some((line) => line.includes('--insecure')));
  assert.ok(!isLinked(b, 'plain'));
});

test('TLS 1.2 is refused, and no session is resumed', async () => {
  const tls = await keeperOf(authority, 'node', 'n');
  await using n = await startMember('n', 'node', tls);
  const port = Number(n.address.split(':')[1]);
  const { ca, cert, key } = await materialOf(authority, uriOf('client'));
  const options = { host: '127.0.0.1', port, ca, cert, key, ALPNProtocols: ['h2'] };
  const identity = { checkServerIdentity: () => undefined };
  const dial = (more: object) =>
    new Promise<{ session: Buffer | undefined; reused: boolean }>((resolve, reject) => {
      let session: Buffer | undefined;
      const socket = connect({ ...options, ...identity, ...more }, () => {
        const reused = socket.isSessionReused();
        // Tickets come after the handshake, with the server's first HTTP/2 frame at the latest.
        socket.once('data', () => {
          socket.destroy();
          resolve({ session, reused });
        });
      });
      socket.on('session', (given) => {
        session = given;
      });
      socket.on('error', reject);
    });
  await assert.rejects(dial({ maxVersion: 'TLSv1.2' }), /protocol version/);
  const first = await dial({});
  const again = await dial({ session: first.session });
  assert.equal(again.reused, false);
});

test('replaced certificates are used for new links, existing links stay, and an invalid certificate is ignored', async () => {
  const both = (own: CertificateAuthority, uri: string) =>
    materialOf(own, uri).then((material) => ({ ...material, ca: authority.ca + foreign.ca }));
  const tlsA = await keeperOf(authority, 'node', 'a');
  const tlsB = await keeperOf(authority, 'node', 'b');
  await using a = await startMember('a', 'node', tlsA);
  await using b = await startMember('b', 'node', tlsB, { seeds: [a.address] });
  await eventually('the link', () => isLinked(a, 'b') && isLinked(b, 'a'));
  const [standing] = a.links();

  // First both members trust both CAs, and then each presents a certificate of the new one.
  tlsA.replace({ ...tlsA.material, ca: authority.ca + foreign.ca });
  tlsB.replace({ ...tlsB.material, ca: authority.ca + foreign.ca });
  tlsA.replace(await both(foreign, uriOf('node', 'a')));
  tlsB.replace(await both(foreign, uriOf('node', 'b')));
  // Finally the old CA is no longer trusted.
  tlsA.replace({ ...tlsA.material, ca: foreign.ca });

  const old = unchecked(await both(authority, uriOf('client')));
  const fresh = unchecked(await both(foreign, uriOf('client')));
  assert.match(await ask(a.address, old), /UNAVAILABLE/);
  assert.equal(await ask(a.address, fresh), 'ok');
  await using c = await startMember(
    'c',
    'node',
    new TlsKeeper(await both(foreign, uriOf('node', 'c'))),
    {
      seeds: [a.address],
    },
  );
  await eventually('a link with the new ones', () => isLinked(c, 'a'));
  const stands = a.links().some(({ id }) => id === standing?.id);
  assert.ok(stands, 'the link of before stands');

  const before = tlsA.material;
  const { key } = await materialOf(foreign, uriOf('node', 'a'));
  const expiresAtMs = Date.now() - 1_000;
  for (const [bad, field] of [
    [{ ...before, key }, 'key'],
    [{ ...before, key: 'none' }, 'key'],
    [{ ...before, cert: 'none' }, 'cert'],
    [{ ...before, ca: '' }, 'ca'],
    [{ ...before, ca: authority.ca }, 'cert'],
    [await both(foreign, uriOf('node', 'z')), 'cert'],
    [await materialOf(foreign, { uris: [uriOf('node', 'a')], expiresAtMs }), 'cert'],
    [
      await materialOf(foreign, { uris: [uriOf('node', 'a')], validFromMs: Date.now() + 60_000 }),
      'cert',
    ],
    [await materialOf(foreign, { hosts: ['a'] }), 'cert'],
  ] as const) {
    assert.throws(
      () => {
        tlsA.replace(bad);
      },
      (error) => {
        assert.ok(error instanceof WireError);
        assert.equal(error.field, field);
        assert.ok(!error.message.includes('PRIVATE'));
        return true;
      },
    );
  }
  assert.equal(tlsA.material, before);
  assert.equal(await ask(a.address, fresh), 'ok');
});

for (const [when, secures] of [
  ['before TLS', false],
  ['after the handshake', true],
] as const) {
  test(`a connection that falls silent ${when} ends with its channel`, async () => {
    const tls = await keeperOf(authority, 'node');
    const server = createServer((socket) => {
      socket.on('error', () => undefined).resume();
      if (secures)
        new TLSSocket(socket, { ...tls.serverContext(), isServer: true, ALPNProtocols: ['h2'] })
          .on('secure', () => server.emit('silent'))
          .resume();
      else server.emit('silent');
    }).listen(0, '127.0.0.1');
    const accepted = once(server, 'connection');
    const silent = once(server, 'silent');
    await once(server, 'listening');
    const port = portOf(server);
    const client = new NodeClient(`127.0.0.1:${port}`, tls.channel('member'), channelOptions.query);
    client.getChannel().getConnectivityState(true);
    const [[socket]] = (await Promise.all([accepted, silent])) as [[Socket], unknown];
    const closed = once(socket, 'close', { signal: AbortSignal.timeout(patienceMs) });
    await new Promise((resolve) => setTimeout(resolve, 100));
    assert.ok(!socket.destroyed);
    client.close();
    await closed;
    server.close();
  });
}

test('the page sends no IP address as the server name, which Node refuses', async (t) => {
  const names = new Set<string>();
  const server = createTlsServer({
    SNICallback: (name, done) => {
      names.add(name);
      done(new Error('only the name matters'));
    },
  });
  t.after(() => server.close());
  const address = parseAddress(`127.0.0.1:${await listenOnLoopback(server)}`);
  const page = createAskElector(await keeperOf(authority, 'node'));
  await eventually('a handshake', async () => {
    await assert.rejects(page.status(address));
    return names.size > 0;
  });
  assert.deepEqual([...names], ['herald']);
});
