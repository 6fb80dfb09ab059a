/** A frame costs its encoded bytes plus its framing, and is counted only while the meter is on. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { parseAddress, parseNodeId, type Frame } from '@herald/core';
import type { Engine } from '@herald/core/engine';
import { encodeFrame } from '@herald/wire';

import type { SimulatedMember } from '../observer.ts';
import { simulatedRecord } from '../records.ts';
import { WireMeter, framingBytes } from './wire-meter.ts';

const nodeId = parseNodeId('node-1');
const member: SimulatedMember = {
  index: 1,
  contact: { nodeId, generation: 1, address: parseAddress('node-1:7400'), role: 'node' },
  engine: {} as unknown as Engine, // not used
  alive: true,
  pausedUntilMs: 0,
  disturbedAtMs: 0,
};
const push: Frame = {
  kind: 'push',
  sentAtMs: 0,
  mode: 'eager',
  sealed: simulatedRecord(1),
  ageMs: 0,
  hops: 0,
};

describe('the wire meter', () => {
  it('counts frames and bytes, between start and stop', () => {
    const meter = new WireMeter();
    meter.sent(member, push);
    meter.start();
    meter.sent(member, push);
    meter.sent(member, push);
    meter.sent(member, { kind: 'prune' });
    const { frames, bytes } = meter.stop();
    meter.sent(member, push);
    const pushBytes = encodeFrame(push).byteLength + framingBytes;
    const pruneBytes = encodeFrame({ kind: 'prune' }).byteLength + framingBytes;
    assert.deepEqual([frames, bytes], [3, 2 * pushBytes + pruneBytes]);
    assert.ok(pushBytes > 80 && pushBytes < 200, `a push takes ${pushBytes} bytes`);
  });

  it('is reset at each start', () => {
    const meter = new WireMeter();
    meter.start();
    meter.sent(member, push);
    meter.start();
    assert.deepEqual(meter.stop(), { frames: 0, bytes: 0 });
  });
});
