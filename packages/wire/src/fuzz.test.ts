/**
 * For any bytes, a decoder returns a valid value or throws a WireError. A value counts as valid if
 * it survives a round trip.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Frame, LeaderRecord } from '@herald/core';
import { fc } from '@herald/testbed/properties';
import { WireError } from './base/errors.ts';
import { encodeFrame, type UnknownFrame } from './messages/gossip-messages.ts';
import { decodeMessage, encodeMessage, type SentMessage } from './link/link-messages.ts';
import type { Codec } from './codec/proto.ts';
import { decodeRecord, encodeRecord } from './messages/record-messages.ts';
import { electorService, nodeService } from './services.ts';
import * as arbitrary from './test-support/arbitraries.ts';
import { decodeFrame } from './test-support/decode-frame.ts';
import * as electors from './test-support/elector-arbitraries.ts';

interface Subject<Value> {
  readonly name: string;
  readonly values: fc.Arbitrary<Value>;
  readonly codec: Codec<Value>;
  readonly numRuns: number;
}

function subject<Value>(
  name: string,
  values: fc.Arbitrary<Value>,
  codec: Codec<Value>,
  numRuns = 100,
): Subject<unknown> {
  return { name, values, codec: codec as Codec<unknown>, numRuns };
}

const frameCodec: Codec<Frame | UnknownFrame> = {
  encode: (frame) => (frame.kind === 'unknown' ? Buffer.alloc(0) : encodeFrame(frame)),
  decode: decodeFrame,
};

const messageCodec: Codec<SentMessage | UnknownFrame> = {
  encode: (message) => (message.kind === 'unknown' ? Buffer.alloc(0) : encodeMessage(message)),
  decode: (bytes) => {
    // A link delivers a malformed message as a value.
    assert.doesNotThrow(() => decodeMessage(bytes));
    const message = decodeMessage(bytes);
    if (message.kind === 'malformed') throw message.error;
    return message;
  },
};

const recordCodec: Codec<LeaderRecord> = {
  encode: (record) => encodeRecord(record).bytes as Buffer,
  decode: (bytes) => decodeRecord(bytes, '', new Uint8Array(0)).record,
};

interface Method<Request, Response> {
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly requestDeserialize: (bytes: Buffer) => unknown;
  readonly responseSerialize: (response: Response) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

/** The subjects for a method's request and response. */
function method<Request, Response>(
  { path, ...method }: Method<Request, Response>,
  requests: fc.Arbitrary<Request>,
  responses: fc.Arbitrary<Response>,
): Subject<unknown>[] {
  const request: Codec<Request> = {
    encode: method.requestSerialize,
    decode: (bytes) => {
      const arrived = method.requestDeserialize(bytes as Buffer) as Request;
      // A stream delivers a malformed message as a value.
      const { error } = arrived as { readonly error?: Error };
      if (error !== undefined) throw error;
      return arrived;
    },
  };
  const response: Codec<Response> = {
    encode: method.responseSerialize,
    decode: (bytes) => method.responseDeserialize(bytes as Buffer),
  };
  return [
    subject(`request of ${path}`, requests, request),
    subject(`response of ${path}`, responses, response),
  ];
}

const node = nodeService;
const elector = electorService;
const subjects = [
  subject('frame', arbitrary.frame, frameCodec, 500),
  subject('message on a link', fc.oneof(arbitrary.pushes, arbitrary.frame), messageCodec, 500),
  subject('leader record', arbitrary.leaderRecord, recordCodec, 250),
  ...method(node.getLeader, arbitrary.getLeaderRequest, arbitrary.leaderAnswer),
  ...method(node.watchLeader, arbitrary.watchLeaderRequest, arbitrary.leaderAnswer),
  ...method(node.listMembers, arbitrary.listMembersRequest, arbitrary.memberList),
  ...method(node.convergence, arbitrary.convergenceRequest, arbitrary.convergenceAnswer),
  ...method(elector.confirm, electors.confirmRequest, electors.confirmResponse),
  ...method(elector.status, electors.statusRequest, electors.statusResponse),
  ...method(elector.stepDown, electors.stepDownRequest, electors.stepDownResponse),
  ...method(elector.setPaused, electors.setPausedRequest, electors.statusResponse),
  ...method(elector.raiseLineage, electors.raiseRequest, electors.raiseResponse),
  ...method(elector.getJob, electors.jobRequest, electors.job),
  ...method(elector.forgetRuns, electors.jobRequest, electors.job),
  ...method(elector.listJobs, fc.constant({}), electors.jobList),
  ...method(elector.orderJob, electors.jobOrderRequest, electors.job),
  ...method(elector.getHistory, electors.jobRequest, electors.history),
  ...method(elector.pledge, electors.pledgeRequest, electors.pledgeResponse),
];

/** Edits that keep most of a valid message, so that the fault is deep inside it. */
const edit = fc.record({
  kind: fc.constantFrom('flip', 'set', 'cut', 'insert', 'remove', 'double'),
  at: fc.double({ min: 0, max: 1, maxExcluded: true, noNaN: true }),
  byte: fc.oneof(fc.integer({ min: 0, max: 255 }), fc.constantFrom(0, 0x7f, 0x80, 0xff)),
});
type Edit = typeof edit extends fc.Arbitrary<infer Value> ? Value : never;

function edited(bytes: Uint8Array, edits: readonly Edit[]): Buffer {
  let result = Buffer.from(bytes);
  for (const { kind, at, byte } of edits) {
    const index = Math.floor(at * result.length);
    const before = result.subarray(0, index);
    const after = result.subarray(index);
    const here = result[index] ?? 0;
    const parts = {
      flip: () => [before, [here ^ (1 << (byte & 7))], after.subarray(1)],
      set: () => [before, [byte], after.subarray(1)],
      cut: () => [before],
      insert: () => [before, [byte], after],
      remove: () => [before, after.subarray(1)],
      double: () => [result, after],
    }[kind as 'flip']();
    result = Buffer.concat(parts.map((part) => Buffer.from(part as Uint8Array)));
  }
  return result;
}

/** The bytes must decode to a WireError, or to a value that survives a round trip. */
function decodesOrRefuses(codec: Codec<unknown>, bytes: Buffer): 'value' | 'refused' {
  let value: unknown;
  try {
    value = codec.decode(bytes);
  } catch (error) {
    assert.ok(error instanceof WireError, `a WireError, not ${String(error)}`);
    assert.ok(error.cause === undefined || error.cause instanceof Error);
    return 'refused';
  }
  assert.deepStrictEqual(codec.decode(codec.encode(value)), value);
  return 'value';
}

for (const { name, values, codec, numRuns } of subjects) {
  describe(`a ${name}`, () => {
    it('decodes to a valid value or a WireError from any bytes', async () => {
      await fc.assert(
        fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
          decodesOrRefuses(codec, Buffer.from(bytes));
        }),
        { numRuns },
      );
    });

    it('survives a round trip, and decodes to a valid value or a WireError after tampering', async () => {
      const seen = { value: 0, refused: 0 };
      await fc.assert(
        fc.property(values, fc.array(edit, { minLength: 1, maxLength: 3 }), (value, edits) => {
          const bytes = codec.encode(value);
          assert.deepStrictEqual(codec.decode(bytes), value);
          seen[decodesOrRefuses(codec, edited(bytes, edits))]++;
        }),
        { numRuns },
      );
      assert.ok(seen.value > 0, 'some edits leave a valid message');
      assert.ok(seen.refused > 0, 'some edits do not');
    });
  });
}
