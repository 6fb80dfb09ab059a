/** Members and clients keep states and records for days, so these must not keep other memory alive. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  memberState,
  parseAddress,
  parseElectionName,
  parseNodeId,
  type LeaderClaim,
} from '@herald/core';
import { decodeRecord, encodeRecord } from '../messages/record-messages.ts';
import { encodedState } from '../messages/gossip-messages.ts';

const nodeId = parseNodeId('a');

function assertOwned(bytes: unknown): void {
  assert.ok(bytes instanceof Uint8Array && bytes.byteLength > 0);
  assert.equal(bytes.buffer.byteLength, bytes.byteLength);
}

test('an issued, a renewed and a received record own their bytes and signatures', () => {
  const record: LeaderClaim = {
    kind: 'leader',
    election: parseElectionName('payments'),
    version: { lineage: 0, epoch: 7n, sequence: 7n, renewal: 0 },
    issuer: nodeId,
    leader: { id: nodeId, address: '127.0.0.1:80', metadata: {} },
    validityMs: 3_000,
  };
  const issued = encodeRecord(record);
  const renewal = { ...record, version: { ...record.version, renewal: 1 } };
  const renewed = encodeRecord(renewal, undefined, issued.record);
  const received = decodeRecord(Buffer.from(renewed.bytes), 'key', Buffer.from('s'.repeat(64)));
  for (const { bytes } of [issued, renewed, received]) assertOwned(bytes);
  assertOwned(received.signature);
});

test("a member's own state and a received one own their bytes", () => {
  const own = memberState({
    contact: { nodeId, generation: 1, address: parseAddress('127.0.0.1:70'), role: 'node' },
    version: 1,
    status: 'up',
    facts: { zone: '', build: '', metadata: {} },
  });
  const bytes = encodedState.write(own);
  assertOwned(bytes);
  const received = encodedState.read(Buffer.from(bytes as Uint8Array) as never);
  assert.notEqual(received, own);
  assertOwned(encodedState.write(received));
});
