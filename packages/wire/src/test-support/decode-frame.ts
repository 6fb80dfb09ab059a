import type { Frame } from '@herald/core';
import { frameCodec, readFrame, type UnknownFrame } from '../messages/gossip-messages.ts';

/** @throws WireError if the bytes are not a frame, or the frame violates a rule. */
export function decodeFrame(bytes: Uint8Array): Frame | UnknownFrame {
  return readFrame(frameCodec.decode(bytes));
}
