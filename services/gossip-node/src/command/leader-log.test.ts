import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  limits,
  parseClusterName,
  parseElectionName,
  parseNodeId,
  splitAddress,
  type LeaderRecord,
} from '@herald/core';
import { createLogger } from '@herald/program/log';
import { eventually } from '@herald/testbed';
import { encodeRecord } from '@herald/wire';
import { createGossipNode, type GossipNode, type GossipNodeOptions } from '../gossip-node.ts';
import { createLeaderLog } from './leader-log.ts';

test('each change of leader is logged once, and renewals and new addresses are not', async () => {
  const lines: string[] = [];
  const destination = {
    write: (line: string) => {
      const { epoch, leader, msg } = JSON.parse(line) as Readonly<Record<string, string>>;
      lines.push([msg, leader, epoch].join(' '));
    },
  };
  const log = createLeaderLog(createLogger({ name: 'test', level: 'info', destination }));
  const election = parseElectionName('payments');
  const issuer = parseNodeId('a');
  const apply = (record: LeaderRecord): void => {
    const held = { sealed: encodeRecord(record), appliedAtMs: 0, ageAtApplyMs: 0, hops: 1 };
    log(held, record.version.renewal === 0);
  };
  const lead = (id: string, epoch: bigint, sequence: bigint, renewal: number): void => {
    const version = { lineage: 0, epoch, sequence, renewal };
    const address = `127.0.0.1:${String(sequence)}`;
    const leader = { id: parseNodeId(id), address, metadata: {} };
    apply({ kind: 'leader', election, version, issuer, validityMs: 1_000, leader });
  };
  lead('a', 7n, 7n, 0);
  lead('a', 7n, 7n, 1);
  lead('a', 7n, 8n, 0);
  const version = { lineage: 0, epoch: 7n, sequence: 9n, renewal: 0 };
  apply({ kind: 'vacancy', election, version, issuer });
  lead('b', 10n, 10n, 0);
  await nextTurn();
  assert.deepEqual(lines, ['new leader a 7', 'nobody leads  7', 'new leader b 10']);
});

test('no more elections are remembered than a member can hold', async () => {
  let lines = 0;
  const destination = { write: () => lines++ };
  const log = createLeaderLog(createLogger({ name: 'test', level: 'info', destination }));
  const vacate = (number: number): void => {
    const election = parseElectionName(`shard-${String(number)}`);
    const version = { lineage: 0, epoch: 7n, sequence: 8n, renewal: 0 };
    const sealed = encodeRecord({ kind: 'vacancy', election, version, issuer: parseNodeId('a') });
    log({ sealed, appliedAtMs: 0, ageAtApplyMs: 0, hops: 1 }, true);
  };
  for (let number = 0; number <= limits.electionsMax; number++) vacate(number);
  await nextTurn();
  lines = 0;
  vacate(1);
  vacate(0);
  await nextTurn();
  assert.equal(lines, 1);
});

function startNode(name: string, options: Partial<GossipNodeOptions> = {}): Promise<GossipNode> {
  return createGossipNode({
    cluster: parseClusterName('leader-log-tests'),
    nodeId: parseNodeId(name),
    listen: { host: '127.0.0.1', port: 0 },
    seeds: [],
    // It dials only its seeds, so the nodes form a chain.
    tuning: { fanout: options.seeds?.length ?? 0 },
    ...options,
  });
}

test('P3.1: observers get a change at once, and the log and watchers after it is on the wire', async (t) => {
  const sockets: Socket[] = [];
  const noteSocket = (message: unknown): void => {
    sockets.push((message as { readonly socket: Socket }).socket);
  };
  subscribe('net.client.socket', noteSocket);
  t.after(() => unsubscribe('net.client.socket', noteSocket));
  await using source = await startNode('source');
  await using receiver = await startNode('receiver');
  const { port } = splitAddress(receiver.address);
  const bytesSent = (): number =>
    sockets.find(({ remotePort }) => remotePort === port)?.bytesWritten ?? NaN;

  // No other frame is as large as a record with this value.
  const padding = 'x'.repeat(500);
  let bytesBefore = 0;
  let isSentAt: Partial<Record<'log' | 'observer' | 'watcher', boolean>> = {};
  const note = (who: keyof typeof isSentAt): void => {
    isSentAt[who] = bytesSent() - bytesBefore > padding.length;
  };
  const destination = { write: () => note('log') };
  const log = createLeaderLog(createLogger({ name: 'test', level: 'info', destination }));
  await using relay = await startNode('relay', {
    seeds: [source.address, receiver.address],
    observer: {
      applied: (held, isChange) => {
        bytesBefore = bytesSent();
        log(held, isChange);
        note('observer');
      },
    },
  });
  const election = parseElectionName('payments');
  const watch = relay.member.watchers.open(election, {}, () => note('watcher'));
  watch.ready();
  const isLinked = (): boolean => relay.member.links().length === 2 && 'watcher' in isSentAt;
  await eventually('the chain to be linked', isLinked);

  let epoch = 0n;
  const passChange = async (): Promise<typeof isSentAt> => {
    isSentAt = {};
    watch.ready();
    const id = source.nodeId;
    const version = { lineage: 0, epoch: ++epoch, sequence: epoch, renewal: 0 };
    const leader = { id, address: '127.0.0.1:80', metadata: { padding } };
    const validityMs = 60_000;
    source.member.publish({ kind: 'leader', election, version, issuer: id, validityMs, leader });
    await eventually('all to be told', () => Object.keys(isSentAt).length === 3);
    const hasArrived = (): boolean =>
      receiver.member.leader(election)?.sealed.record.version.epoch === epoch;
    await eventually('the change to arrive', hasArrived);
    return isSentAt;
  };
  // A change waits for a turn if it meets a heartbeat on the link, so one of a few must show the order.
  let order = await passChange();
  while (epoch < 10n && !(order.log && order.watcher)) order = await passChange();
  assert.deepEqual(order, { observer: false, log: true, watcher: true });
});
