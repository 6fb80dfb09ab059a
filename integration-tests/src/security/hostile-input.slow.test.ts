/**
 * Sends malicious bytes over real sockets to every port of a gossip node and of an elector. No process may crash or
 * grow without bound, no version may change, and valid requests must be answered throughout.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import type { OutgoingHttpHeaders } from 'node:http2';
import { after, before, describe, it } from 'node:test';
import { createClient, type LeaderResult } from '@herald/client';
import { limits } from '@herald/core';
import { eventually, patienceMs, startEtcd, startHerald, type EtcdServer } from '@herald/testbed';
import {
  Attacker,
  field,
  framed,
  hello,
  numberField,
  type AttackedMember,
} from '../test-support/attacker.ts';

const election = 'payments';
const cluster = 'hostile';
/** The memory that buffers, compiled code and late garbage collection may add during any attack. */
const growthBytesMax = 96 * 2 ** 20;

type Attack = (attacker: Attacker) => Promise<void>;

const unary = [
  '/herald.v1.Node/GetLeader',
  '/herald.v1.Node/WatchLeader',
  '/herald.v1.Node/ListMembers',
];
const garbage = Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f, 0x80, 0x00, 0xc3, 0x28]);

/** An attack whose messages must make the member close the link. */
const endsLink =
  (...messages: readonly Buffer[]): Attack =>
  async (attacker) => {
    const stream = attacker.link();
    for (const message of messages) stream.write(message);
    await attacker.ended(stream);
  };

const attacks: Readonly<Record<string, Attack>> = {
  'a frame that claims four gigabytes': endsLink(framed(Buffer.alloc(16), 2 ** 32 - 1)),
  'a frame over the limit': endsLink(framed(Buffer.alloc(70_000, 1))),
  'frames that are none': endsLink(framed(garbage)),
  'names that are no UTF-8': endsLink(
    framed(field(1, field(1, Uint8Array.from([0xc3, 0x28, 0xff])))),
  ),
  'hello of another cluster': endsLink(framed(hello('another', 1n))),
  'a generation of the future': endsLink(framed(hello(cluster, 2n ** 53n - 1n))),
  'a generation of 64 bits': endsLink(framed(hello(cluster, 2n ** 64n - 1n))),
  'a second hello': endsLink(framed(hello(cluster, 1n)), framed(hello(cluster, 1n))),
  'half-open links, many from one address': async (attacker) => {
    const session = attacker.session();
    const streams = Array.from({ length: 600 }, () => attacker.link(session));
    // Streams beyond the limit are refused at once, and the others when their greeting times out.
    await Promise.all(streams.map((stream) => attacker.ended(stream)));
  },
  'links that are opened and dropped, for ever': async (attacker) => {
    for (let round = 0; round < 30; round++) {
      const session = attacker.session();
      const streams = Array.from({ length: 100 }, () => attacker.link(session));
      await Promise.race(streams.map((stream) => once(stream, 'ready').catch(() => undefined)));
      session.destroy();
    }
  },
  'a flood of frames': async (attacker) => {
    const stream = attacker.link();
    const over = attacker.ended(stream);
    // An unknown kind of frame is skipped, because a newer member may send it. But the number of such frames is
    // limited.
    const burst = Buffer.concat([
      framed(hello(cluster, 1n)),
      ...Array.from({ length: 40_000 }, () => framed(field(99, 'x'))),
    ]);
    stream.write(burst);
    await over;
  },
  'requests that are garbage, on each method': async (attacker) => {
    const session = attacker.session();
    for (const path of [
      ...unary,
      '/herald.v1.Elector/RaiseLineage',
      '/herald.v1.Elector/StepDown',
      '/no/such',
    ]) {
      const stream = attacker.call(session, path);
      stream.end(framed(garbage));
      await attacker.ended(stream);
    }
  },
  'requests that are never finished': async (attacker) => {
    const session = attacker.session();
    const streams = Array.from({ length: 200 }, () => attacker.call(session, unary[0] ?? ''));
    for (const stream of streams) stream.write(Buffer.from([0, 0, 0, 1, 0, 7]));
    await once(session, 'connect');
  },
  'watches whose answers are not read': async (attacker) => {
    const session = attacker.session();
    for (let count = 0; count < 300; count++) {
      const stream = attacker.call(session, '/herald.v1.Node/WatchLeader');
      stream.pause();
      stream.end(framed(Buffer.concat([field(1, election), numberField(3, 1n)])));
    }
    await once(session, 'connect');
  },
  'metadata bombs': async (attacker) => {
    const bombs: OutgoingHttpHeaders[] = [
      { 'x-bomb': 'b'.repeat(60_000) },
      Object.fromEntries(Array.from({ length: 1_000 }, (_, index) => [`x-${String(index)}`, 'b'])),
    ];
    for (const bomb of bombs) {
      const session = attacker.session();
      await once(session, 'connect');
      const stream = attacker.call(session, unary[0] ?? '', bomb);
      stream.end(framed(field(1, election)));
      await attacker.ended(stream);
    }
  },
  'bytes that are no HTTP/2, and connections that say nothing': async (attacker) => {
    const talking = attacker.socket('grpc');
    talking.write(Buffer.alloc(1_000, 0x41));
    await attacker.ended(talking);
    const silent = Array.from({ length: 200 }, () => attacker.socket('grpc'));
    await Promise.all(silent.map((socket) => once(socket, 'connect')));
  },
  'HTTP: headers without end': async (attacker) => {
    const socket = attacker.socket('http');
    socket.write(`GET /livez HTTP/1.1\r\nhost: x\r\nx-bomb: ${'b'.repeat(1_000_000)}\r\n\r\n`);
    await attacker.ended(socket);
  },
  // The server times these out after about twenty seconds.
  'HTTP: requests that come byte by byte': async (attacker) => {
    const sockets = Array.from({ length: 100 }, () => attacker.socket('http'));
    for (const socket of sockets) socket.write('GET /livez HTTP/1.1\r\nhost: x\r\n');
    await Promise.all(sockets.map((socket) => attacker.ended(socket)));
  },
  'HTTP: unknown methods, bad lines, a body that is too long': async (attacker) => {
    for (const text of [
      'BREW /livez HTTP/1.1\r\nhost: x\r\n\r\n',
      'GET /livez HTTP/9.9\r\nhost: x\r\n\r\n',
      '\0\0\0\0\r\n\r\n',
      `POST /livez HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: 99999999\r\n\r\n${'b'.repeat(20_000)}`,
    ]) {
      const socket = attacker.socket('http');
      socket.write(text);
      await attacker.ended(socket);
    }
  },
  'HTTP: a thousand requests in one go': async (attacker) => {
    const socket = attacker.socket('http');
    socket.write('GET /metrics HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(1_000));
    socket.pause();
    await once(socket, 'connect');
  },
  'HTTP: more readers of events than there is room for, who do not read': async (attacker) => {
    const sockets = Array.from({ length: 400 }, () => attacker.socket('http'));
    for (const socket of sockets) {
      socket.write(`GET /v1/elections/${election}/watch?renewals=true HTTP/1.1\r\nhost: x\r\n\r\n`);
    }
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
  },
};

describe('P6: hostile input, at a node and an elector at once', () => {
  let etcd: EtcdServer;
  const targets: AttackedMember[] = [];

  before(async () => {
    etcd = await startEtcd();
    const common = [
      '--cluster',
      cluster,
      '--listen',
      '127.0.0.1:0',
      '--http-listen',
      '127.0.0.1:0',
    ];
    const prefix = `hostile-${String(process.pid)}`;
    const elector = await startTarget('elector', [
      ...[...common, '--election', election, '--ttl', '10s', '--prefix', prefix],
      ...etcd.endpoints.flatMap((url) => ['--etcd', url]),
    ]);
    await leaderAt(await startTarget('node', [...common, '--join', elector.grpc]));
  });

  after(async () => {
    await Promise.all(targets.map(({ program }) => program[Symbol.asyncDispose]()));
    await etcd[Symbol.asyncDispose]();
  });

  async function startTarget(
    kind: 'elector' | 'node',
    flags: readonly string[],
  ): Promise<AttackedMember> {
    const program = startHerald([kind, '--id', kind, ...flags]);
    const { address } = await program.logged(`${kind} ready`);
    const { url } = await program.logged('HTTP server ready');
    const target = { program, grpc: String(address), http: String(url).replace('http://', '') };
    targets.push(target);
    return target;
  }

  for (const [name, attack] of Object.entries(attacks)) {
    it(name, async () => {
      await Promise.all(targets.map((target) => withstand(target, attack)));
    });
  }

  it('existing connections keep working while one address exceeds its limit of connections', async () => {
    for (const target of targets) await crowd(target);
  });
});

async function crowd(target: AttackedMember): Promise<void> {
  await using client = createClient({
    seeds: [target.grpc],
    election,
    cacheMs: 0,
    insecure: true,
  });
  const before = await client.getLeader({ timeoutMs: patienceMs });
  const [beyond, burst] = [100, 128];
  {
    using attacker = new Attacker(target);
    let cutOff = 0;
    // Each waits for the member's greeting or refusal. A burst can overflow the kernel's queue of the port, and the
    // member then never sees some connections that look open from here.
    for (let count = 0; count < limits.connectionsPerAddressMax + beyond; count += burst) {
      const sockets = Array.from({ length: burst }, () =>
        attacker.socket('grpc').once('close', () => cutOff++),
      );
      await Promise.all(
        sockets.map((each) => new Promise((done) => each.once('data', done).once('close', done))),
      );
    }
    await eventually('the ones beyond its share to be cut off', () => cutOff >= beyond, {
      timeoutMs: patienceMs,
    });
    assertUnmoved(before, await client.getLeader({ timeoutMs: patienceMs }));
    const metrics = await (await fetch(`http://${target.http}/metrics`)).text();
    const limited = /peers_limited_total\{what="connections"\} (\d+)/.exec(metrics)?.[1];
    assert.ok(Number(limited) >= beyond, `the member counts ${String(limited)} refusals`);
  }
  // A new client is accepted once those connections are gone.
  assertUnmoved(before, await leaderAt(target));
}

/** Checks that the member answers during the attack, and that nothing of the attack remains afterwards. */
async function withstand(target: AttackedMember, attack: Attack): Promise<void> {
  const before = await leaderAt(target);
  const bytesBefore = await residentBytes(target);
  {
    using attacker = new Attacker(target);
    await attack(attacker);
    const during = await leaderAt(target);
    assertUnmoved(before, during);
  }
  const handles = await eventually(
    'the connections to be gone',
    async () => {
      const count = await handleCount(target);
      return count < 60 && count;
    },
    { timeoutMs: patienceMs },
  );
  assert.ok(handles > 0);
  const grownBytes = (await residentBytes(target)) - bytesBefore;
  assert.ok(grownBytes < growthBytesMax, `it grew by ${String(grownBytes >> 20)} MiB`);
  assert.equal(target.program.exit, undefined);
  assertUnmoved(before, await leaderAt(target));
}

/** Who leads, asked as a client does. */
async function leaderAt(target: AttackedMember): Promise<LeaderResult> {
  await using client = createClient({
    seeds: [target.grpc],
    election,
    cacheMs: 0,
    insecure: true,
  });
  return await client.getLeader({ timeoutMs: patienceMs });
}

/** Checks that the leader is the same. On a busy machine it may have lost its lease and been elected again. */
function assertUnmoved(before: LeaderResult, after: LeaderResult): void {
  assert.equal(after.leaderId, before.leaderId);
  assert.equal(after.version.lineage, before.version.lineage);
  const moved = after.epoch - before.epoch;
  assert.ok(moved >= 0n && moved < 20n, `from epoch ${before.epoch} to ${after.epoch}`);
}

async function residentBytes({ program }: AttackedMember): Promise<number> {
  const status = await readFile(`/proc/${String(program.pid)}/status`, 'utf8');
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) * 1_024;
}

async function handleCount({ program }: AttackedMember): Promise<number> {
  return (await readdir(`/proc/${String(program.pid)}/fd`)).length;
}
