/**
 * Tests the per-address limits on a member's connections and links. An address that exceeds them does not affect other
 * addresses, and refusals are logged at a limited rate.
 */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { limits, type LinkId } from '@herald/core';
import { eventually } from '@herald/testbed';
import { fc } from '@herald/testbed/properties';
import type { IncomingFrame } from '@herald/wire';
import { PeerLimiter, addressOfPeer, connectionsWithin, peerLimits } from './peer-limiter.ts';
import type { FrameStream } from '../links/link-stream.ts';
import { silentLogger, type MemberLogger } from '../base/options.ts';
import { listenPortOf, startMember } from '../test-support/members.ts';

/** The part of a socket that `PeerLimiter` uses. */
class FakeSocket extends EventEmitter {
  readonly remoteAddress: string | undefined;
  isDestroyed = false;

  constructor(remoteAddress: string | undefined) {
    super();
    this.remoteAddress = remoteAddress;
  }

  destroy(): void {
    if (this.isDestroyed) return;
    this.isDestroyed = true;
    this.emit('close');
  }

  asSocket(): Socket {
    return this as unknown as Socket;
  }
}

/** Opens a connection from that address; undefined when it was refused. */
function tryConnect(limiter: PeerLimiter, address: string): FakeSocket | undefined {
  const socket = new FakeSocket(address);
  const isAdmitted = limiter.admitConnection(socket.asSocket());
  assert.equal(socket.isDestroyed, !isAdmitted);
  return isAdmitted ? socket : undefined;
}

test('P6: a connection is refused only when the per-address limit or the total limit is reached', async () => {
  const steps = fc.array(
    fc.record({ address: fc.constantFrom('a', 'b', 'c'), closes: fc.boolean() }),
    { maxLength: 100, size: 'max' },
  );
  const bounds = fc.record({
    perAddressMax: fc.integer({ min: 1, max: 8 }),
    max: fc.integer({ min: 1, max: 12 }),
  });
  await fc.assert(
    fc.property(bounds, steps, ({ perAddressMax, max }, all) => {
      const limiter = new PeerLimiter({ perAddressMax, max: () => max }, silentLogger, () => 0);
      const held: FakeSocket[] = [];
      let refused = 0;
      for (const { address, closes } of all) {
        const ours = held.filter(({ remoteAddress }) => remoteAddress === address);
        const [oldest] = ours;
        if (closes && oldest !== undefined) {
          oldest.destroy();
          held.splice(held.indexOf(oldest), 1);
          continue;
        }
        const socket = tryConnect(limiter, address);
        const hasRoom = ours.length < perAddressMax && held.length < max;
        assert.equal(socket !== undefined, hasRoom);
        if (socket === undefined) refused++;
        else held.push(socket);
      }
      assert.equal(limiter.refused, refused);
      limiter.destroyAll();
      assert.ok(held.every(({ isDestroyed }) => isDestroyed));
    }),
  );
});

test('a connection that is already reset on arrival is not counted', () => {
  const limiter = new PeerLimiter({ perAddressMax: 1 }, silentLogger, () => 0);
  assert.equal(limiter.admitConnection(new FakeSocket(undefined).asSocket()), false);
  assert.equal(limiter.refused, 0);
  assert.notEqual(tryConnect(limiter, 'a'), undefined);
});

test('a flood of connections is logged at a limited rate, with the number of suppressed events', () => {
  const warnings: object[] = [];
  const logger: MemberLogger = { ...silentLogger, warn: (fields) => warnings.push(fields) };
  let nowMs = 0;
  const limiter = new PeerLimiter({ perAddressMax: 1 }, logger, () => nowMs);
  tryConnect(limiter, 'a');
  for (let count = 0; count < 1_000; count++) tryConnect(limiter, 'a');
  nowMs += 60_000;
  tryConnect(limiter, 'a');
  const line = { peer: 'a', bound: 'per-address', max: 1 };
  assert.deepEqual(warnings, [
    { ...line, suppressed: 0 },
    { ...line, suppressed: 999 },
  ]);
  assert.equal(limiter.refused, 1_001);
});

test('connections beyond the per-address limit are refused until existing connections close', async () => {
  const member = await startMember('crowded', { connectionsPerAddressMax: 4 });
  const port = listenPortOf(member);
  const silent = Array.from({ length: 4 }, () => connect(port, '127.0.0.1'));
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  const extraSocket = connect(port, '127.0.0.1').resume();
  extraSocket.on('error', () => undefined); // it may be reset or ended
  await eventually('the fifth to be closed', () => extraSocket.closed);
  assert.equal(member.stats().connectionsRefused, 1);
  const other = await startMember('other', { seeds: [member.address] });
  await eventually('the other to be refused', () => member.stats().connectionsRefused > 1);
  assert.deepEqual(other.links(), []);
  for (const socket of silent) socket.destroy();
  await eventually('the other is linked', () => other.links().length === 1);
  await Promise.all([member.close(), other.close()]);
});

test('closing a member also closes connections that never sent data', async () => {
  const member = await startMember('closing');
  const port = listenPortOf(member);
  const silent = connect(port, '127.0.0.1').resume();
  silent.on('error', () => undefined); // it may be reset or ended
  await once(silent, 'connect');
  await member.close();
  await eventually('the connection to be closed', () => silent.closed);
});

/**
 * Creates a `PeerLimiter` with a manual clock. `tryLink` opens a link from an address, completes its handshake at once,
 * and returns 'welcome' or the reason for the refusal.
 */
function setUpPeerLimiter() {
  const time = { nowMs: 0 };
  const limiter = new PeerLimiter({}, silentLogger, () => time.nowMs);
  const tryLink = (address: string): string => {
    const link = 100_000 as LinkId;
    const refusal = limiter.admitLink(link, address);
    limiter.releaseLink(link);
    return refusal ?? 'welcome';
  };
  return { limiter, tryLink, time };
}

test('new links are rate-limited separately for each address', () => {
  const { tryLink, time } = setUpPeerLimiter();
  const { burst, perSecond } = peerLimits.linksOpened;
  for (let count = 0; count < burst; count++) assert.equal(tryLink('a'), 'welcome');
  assert.equal(tryLink('a'), 'too-often');
  assert.equal(tryLink('b'), 'welcome');
  time.nowMs = 1_000 / perSecond;
  assert.equal(tryLink('a'), 'welcome');
});

test('each address may have only a limited number of unfinished link handshakes', () => {
  const { limiter, tryLink } = setUpPeerLimiter();
  for (let id = 0; id < peerLimits.pendingHandshakesMax; id++) limiter.admitLink(id as LinkId, 'a');
  assert.equal(tryLink('a'), 'too-many-greetings');
  assert.equal(tryLink('b'), 'welcome');
  limiter.releaseLink(0 as LinkId);
  limiter.releaseLink(0 as LinkId);
  limiter.releaseLink(99_999 as LinkId);
  assert.equal(tryLink('a'), 'welcome');
  limiter.admitLink(0 as LinkId, 'a');
  assert.equal(tryLink('a'), 'too-many-greetings');
});

test('the number of remembered addresses is bounded', () => {
  const { tryLink } = setUpPeerLimiter();
  const { burst } = peerLimits.linksOpened;
  for (let count = 0; count <= burst; count++) tryLink('a');
  assert.equal(tryLink('a'), 'too-often');
  for (let index = 0; index < peerLimits.addressesMax; index++) tryLink(`10.0.0.${index}`);
  assert.equal(tryLink('a'), 'welcome', 'it was forgotten for those that came since');
});

test('a full address table never evicts an address with an open connection', () => {
  const limiter = new PeerLimiter({ perAddressMax: 1 }, silentLogger, () => 0);
  tryConnect(limiter, 'a');
  for (let index = 0; index <= peerLimits.addressesMax; index++) {
    tryConnect(limiter, `10.0.0.${index}`)?.destroy();
  }
  assert.equal(tryConnect(limiter, 'a'), undefined);
});

test('addressOfPeer removes the port', () => {
  assert.deepEqual(
    ['10.0.0.1:4711', '[::1]:4711', '::ffff:10.0.0.1:4711', 'unknown', ''].map(addressOfPeer),
    ['10.0.0.1', '::1', '10.0.0.1', 'unknown', ''],
  );
});

/** An inbound stream whose frames the test supplies. */
function openedStream() {
  const peer: { frame?: (frame: IncomingFrame) => void; aborted: string[] } = { aborted: [] };
  const stream: FrameStream = {
    write: () => true,
    end: () => undefined,
    abort: (reason = '') => peer.aborted.push(reason),
    onMessage: (listener) => {
      peer.frame = listener;
    },
    onDrain: () => undefined,
    onEnd: () => undefined,
  };
  return { stream, peer };
}

test('a link that sends too many frames is aborted and counted in the statistics', async () => {
  const member = await startMember('flooded');
  const { stream, peer } = openedStream();
  member.linkStreams.accept(stream, '10.0.0.1');
  for (let count = 0; peer.aborted.length === 0 && count < 1_000_000; count++) {
    peer.frame?.({ kind: 'unknown' });
  }
  assert.deepEqual(peer.aborted, ['too many frames']);
  assert.equal(member.stats().peersLimited, 1);
  await member.close();
});

test('a flood of unfinished handshakes from one address does not block links from other addresses', async () => {
  const member = await startMember('crowded');
  const refused: string[] = [];
  for (let count = 0; count < limits.greetingLinksMax + 50; count++) {
    const { stream, peer } = openedStream();
    member.linkStreams.accept(stream, '10.0.0.1');
    refused.push(...peer.aborted);
  }
  assert.equal(refused.length, limits.greetingLinksMax + 50 - peerLimits.pendingHandshakesMax);
  assert.equal(refused[0], '10.0.0.1 opens too many links: too-many-greetings');
  const other = await startMember('other', { seeds: [member.address] });
  await eventually('the other is linked', () => other.links().length === 1);
  await Promise.all([member.close(), other.close()]);
});

test('P6.4: a memory limit lowers the number of connections, and a large or missing one does not', () => {
  const within = [32, 192, 512, 1_024, 2 ** 44, 0].map((mib) =>
    connectionsWithin(mib * 2 ** 20, 0),
  );
  assert.deepEqual(within, [128, 896, 3_456, 7_552, 8_192, 8_192]);
  assert.equal(connectionsWithin(256 * 2 ** 20, 1_000), 1_033, 'elections take memory too');
});
