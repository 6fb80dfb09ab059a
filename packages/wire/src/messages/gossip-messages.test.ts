import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import {
  limits,
  memberState,
  parseElectionName,
  type CensusEntry,
  type Contact,
  type Frame,
  type RefuseFrame,
} from '@herald/core';
import { WireError } from '../base/errors.ts';
import { decodeFrame } from '../test-support/decode-frame.ts';
import { encodeFrame } from './gossip-messages.ts';
import { decodeMessage } from '../link/link-messages.ts';
import { rawCodec } from '../codec/proto.ts';
import { encodeRecord } from './record-messages.ts';
import { expectWireError } from '../test-support/expect-wire-error.ts';

/** Frames and states as the generated code takes them, so that tests can violate any rule. */
type RawFrame = Readonly<Record<string, object>>;
const rawFrame = rawCodec<RawFrame>('Frame');
const rawState = rawCodec('MemberState');

const contact = {
  nodeId: 'node-1',
  generation: '7',
  address: '10.0.0.1:80',
  role: 'ROLE_NODE',
} as const;
const version = { lineage: 0, epoch: '5', sequence: '6', renewal: 0 };
const record = rawCodec('LeaderRecord').encode({
  election: 'payments',
  version,
  vacancy: {},
  issuer: 'elector-1',
});

function decodeRaw(raw: RawFrame): unknown {
  return decodeFrame(rawFrame.encode(raw));
}

function push(carried: object): RawFrame {
  return { push: { mode: 'EAGER', record: { record: { record }, ...carried } } };
}

describe('frames', () => {
  it('carry the exact bytes of a record, including fields from a newer issuer', () => {
    const newer = Buffer.concat([record, Buffer.from([0xa2, 0x06, 0x03, 0x61, 0x62, 0x63])]);
    const first = decodeRaw({
      push: { mode: 'EAGER', record: { record: { record: newer } } },
    }) as Frame;
    const forwarded = decodeFrame(encodeFrame(first));
    assert.ok(forwarded.kind === 'push');
    assert.deepEqual(Buffer.from(forwarded.sealed.bytes), newer);
  });

  it('of a newer kind are unknown, not errors', () => {
    const field99 = Buffer.from([0x9a, 0x06, 0x02, 0x08, 0x01]);
    assert.deepEqual(decodeFrame(field99), { kind: 'unknown' });
    assert.deepEqual(decodeFrame(new Uint8Array(0)), { kind: 'unknown' });
    assert.deepEqual(decodeMessage(field99), { kind: 'unknown' });
  });

  it('of a known kind keep their meaning beside fields of a newer protocol', () => {
    const extended = Buffer.concat([
      encodeFrame({ kind: 'graft' }),
      Buffer.from([0x98, 0x06, 0x01]),
    ]);
    assert.deepEqual(decodeFrame(extended), { kind: 'graft' });
  });

  it('of two kinds at once are refused', () => {
    const both = Buffer.concat([encodeFrame({ kind: 'graft' }), encodeFrame({ kind: 'prune' })]);
    expectWireError(() => decodeFrame(both), 'MALFORMED', undefined);
  });

  it('that break a rule become a malformed frame on a link', () => {
    const incoming = decodeMessage(Buffer.from([0x9f, 0x06]));
    assert.ok(incoming.kind === 'malformed');
    assert.ok(incoming.error instanceof WireError);
    assert.equal(incoming.error.code, 'MALFORMED');
  });

  it('decode alike from a bare Uint8Array and from a Buffer', () => {
    const bytes = rawFrame.encode(push({ ageMs: 1.5, hops: 2 }));
    assert.deepStrictEqual(decodeFrame(new Uint8Array(bytes)), decodeFrame(bytes));
  });
});

describe('the content of a frame', () => {
  const accepted: [string, RawFrame][] = [
    ['as many elections as a want may', want(limits.electionsPerFrameMax)],
    ['as many states as a frame may', states(limits.memberStatesPerFrameMax, {})],
    [
      'the most metadata in all',
      states(1, { metadata: { a: 'x'.repeat(1024), b: 'x'.repeat(1022) } }),
    ],
    ['the last bucket', members({ buckets: [0, limits.memberBuckets - 1] })],
    ['as many words on members as a frame may', words(3 * limits.livenessPerFrameMax)],
  ];
  for (const [what, raw] of accepted) {
    it(`${what}: accepted`, () => {
      assert.notEqual((decodeRaw(raw) as Frame).kind, 'unknown');
    });
  }

  const refused: [string, RawFrame, WireError['code'], string][] = [
    [
      'a record too old',
      push({ ageMs: limits.ageMsMax * 1.001 }),
      'LIMIT_EXCEEDED',
      'push.record.age_ms',
    ],
    ['a negative age', push({ ageMs: -1 }), 'INVALID_VALUE', 'push.record.age_ms'],
    ['an age that is no number', push({ ageMs: NaN }), 'INVALID_VALUE', 'push.record.age_ms'],
    ['an infinite age', push({ ageMs: Infinity }), 'LIMIT_EXCEEDED', 'push.record.age_ms'],
    ['too many hops', push({ hops: limits.hopsMax + 1 }), 'LIMIT_EXCEEDED', 'push.record.hops'],
    ['no record', { push: { mode: 'EAGER' } }, 'MALFORMED', 'push.record'],
    [
      'no signed record',
      { push: { mode: 'EAGER', record: {} } },
      'MALFORMED',
      'push.record.record',
    ],
    ['no mode', { push: { record: { record: { record } } } }, 'INVALID_VALUE', 'push.mode'],
    [
      'too many versions',
      digest(limits.electionsPerFrameMax + 1),
      'LIMIT_EXCEEDED',
      'digest.entries',
    ],
    ['too many wants', want(limits.electionsPerFrameMax + 1), 'LIMIT_EXCEEDED', 'want.elections'],
    [
      'a bad election',
      { want: { elections: ['a', 'no good'] } },
      'INVALID_VALUE',
      'want.elections[1]',
    ],
    [
      'a detail too long',
      refuse('d'.repeat(limits.detailBytesMax + 1)),
      'LIMIT_EXCEEDED',
      'refuse.detail',
    ],
    ['a detail with an escape', refuse('\u001b[31m'), 'INVALID_VALUE', 'refuse.detail'],
    [
      'too many states',
      states(limits.memberStatesPerFrameMax + 1, {}),
      'LIMIT_EXCEEDED',
      'members.states',
    ],
    [
      'a state without a status',
      states(1, { status: 'MEMBER_STATUS_UNSPECIFIED' }),
      'INVALID_VALUE',
      'members.states[0].state.status',
    ],
    [
      'a state without a contact',
      states(1, { contact: null }),
      'MALFORMED',
      'members.states[0].state.contact',
    ],
    [
      'a version above 2^53 - 1',
      states(1, { version: '9007199254740992' }),
      'INVALID_VALUE',
      'members.states[0].state.version',
    ],
    [
      'a zone of two lines',
      states(1, { zone: 'a\nb' }),
      'INVALID_VALUE',
      'members.states[0].state.zone',
    ],
    [
      'too much metadata in all',
      states(1, { metadata: { a: 'x'.repeat(1024), b: 'x'.repeat(1023) } }),
      'LIMIT_EXCEEDED',
      'members.states[0].state.metadata',
    ],
    [
      'an incarnation that nobody can outbid',
      members({ states: [{ state: stateBytes({}), incarnation: limits.incarnationMax + 1 }] }),
      'LIMIT_EXCEEDED',
      'members.states[0].incarnation',
    ],
    ['half a word on a member', words(4), 'INVALID_VALUE', 'members.liveness'],
    [
      'too many words on members',
      words(3 * limits.livenessPerFrameMax + 3),
      'INVALID_VALUE',
      'members.liveness',
    ],
    [
      'an incarnation below 0',
      members({ liveness: [1, 2, -1] }),
      'INVALID_VALUE',
      'members.liveness',
    ],
    [
      'too many members asked for',
      members({ wants: Array<number>(limits.livenessPerFrameMax + 1).fill(7) }),
      'LIMIT_EXCEEDED',
      'members.wants',
    ],
    [
      'a bucket that there is not',
      members({ buckets: [limits.memberBuckets] }),
      'LIMIT_EXCEEDED',
      'members.buckets[0]',
    ],
    ['no hashes', hashes(0), 'INVALID_VALUE', 'member_hashes.hashes'],
    ['a hash too few', hashes(limits.memberBuckets - 1), 'INVALID_VALUE', 'member_hashes.hashes'],
    ['a hash too many', hashes(limits.memberBuckets + 1), 'INVALID_VALUE', 'member_hashes.hashes'],
    ['no outcome of a probe', { probeReply: {} }, 'INVALID_VALUE', 'probe_reply.outcome'],
    [
      'a census that takes too long',
      { censusRequest: { election: 'a', withinMs: limits.censusMsMax + 1 } },
      'LIMIT_EXCEEDED',
      'census_request.within_ms',
    ],
    [
      'too many members in a census',
      {
        censusReply: { entries: Array(limits.censusEntriesPerFrameMax + 1).fill({ nodeId: 'n' }) },
      },
      'LIMIT_EXCEEDED',
      'census_reply.entries',
    ],
    ['no reason', { refuse: {} }, 'INVALID_VALUE', 'refuse.reason'],
    [
      'a generation too high',
      welcome({ generation: '9007199254740992' }),
      'INVALID_VALUE',
      'welcome.member.generation',
    ],
    [
      'a generation of the future',
      welcome({ generation: '9007199254740991' }),
      'LIMIT_EXCEEDED',
      'welcome.member.generation',
    ],
    ['no address', welcome({ address: '' }), 'INVALID_VALUE', 'welcome.member.address'],
    ['no node id', welcome({ nodeId: '' }), 'INVALID_VALUE', 'welcome.member.node_id'],
    ['no role', welcome({ role: 'ROLE_UNSPECIFIED' }), 'INVALID_VALUE', 'welcome.member.role'],
    [
      'a role of a newer protocol',
      welcome({ role: 17 as never }),
      'INVALID_VALUE',
      'welcome.member.role',
    ],
    [
      'a protocol range upside down',
      { hello: { cluster: 'c', protocolMin: 2, protocolMax: 1, member: contact } },
      'INVALID_VALUE',
      'hello.protocol_min',
    ],
    [
      'no cluster',
      { hello: { protocolMin: 1, protocolMax: 1, member: contact } },
      'INVALID_VALUE',
      'hello.cluster',
    ],
    ['a digest out of order', digestOf('', '', ['b', 'a']), 'INVALID_VALUE', 'digest.entries'],
    ['an election twice', digestOf('', '', ['a', 'a']), 'INVALID_VALUE', 'digest.entries'],
    ['an election below its page', digestOf('b', '', ['b']), 'INVALID_VALUE', 'digest.entries'],
    ['an election above its page', digestOf('', 'b', ['c']), 'INVALID_VALUE', 'digest.up_to'],
    [
      'no version',
      { digest: { entries: [{ election: 'a' }] } },
      'MALFORMED',
      'digest.entries[0].version',
    ],
    [
      'an epoch above 2^63 - 1',
      {
        digest: {
          entries: [{ election: 'a', version: { ...version, epoch: '9223372036854775808' } }],
        },
      },
      'INVALID_VALUE',
      'digest.entries[0].version.epoch',
    ],
    [
      'a sequence of 2^64 - 1',
      {
        digest: {
          entries: [{ election: 'a', version: { ...version, sequence: '18446744073709551615' } }],
        },
      },
      'INVALID_VALUE',
      'digest.entries[0].version.sequence',
    ],
  ];
  for (const [what, raw, code, field] of refused) {
    it(`${what}: refused`, () => {
      expectWireError(() => decodeRaw(raw), code, field);
    });
  }

  it('a refusal with a reason from a newer protocol is still decoded as a refusal', () => {
    const refusal = decodeRaw({
      refuse: { reason: 99 as never, detail: 'moon phase' },
    }) as RefuseFrame;
    assert.equal(refusal.reason, 'invalid');
    assert.equal(refusal.detail, 'moon phase');
  });

  it('an epoch of 2^63 - 1 is accepted', () => {
    const frame = decodeRaw({
      digest: {
        entries: [{ election: 'a', version: { ...version, epoch: '9223372036854775807' } }],
      },
    }) as Extract<Frame, { kind: 'digest' }>;
    assert.equal(frame.entries[0]?.version.epoch, 2n ** 63n - 1n);
  });

  function stateBytes(change: object): Buffer {
    return rawState.encode({ contact, version: 3, status: 'MEMBER_STATUS_UP', ...change });
  }
  function states(count: number, change: object): RawFrame {
    const state = stateBytes(change);
    return members({ states: Array.from({ length: count }, () => ({ state })) });
  }
  function members(change: object): RawFrame {
    return { members: change };
  }
  function words(count: number): RawFrame {
    return members({ liveness: Array<number>(count).fill(7) });
  }
  function hashes(count: number): RawFrame {
    return { memberHashes: { hashes: Array<number>(count).fill(7) } };
  }
  function digest(count: number): RawFrame {
    const names = Array.from({ length: count }, (_, index) => `e${1000 + index}`);
    return digestOf('', '', names);
  }
  function digestOf(after: string, upTo: string, elections: string[]): RawFrame {
    return {
      digest: { after, upTo, entries: elections.map((election) => ({ election, version })) },
    };
  }
  function want(count: number): RawFrame {
    return { want: { elections: Array<string>(count).fill('payments') } };
  }
  function refuse(detail: string): RawFrame {
    return { refuse: { reason: 'FULL', detail } };
  }
  function welcome(change: object): RawFrame {
    return { welcome: { protocol: 1, member: { ...contact, ...change } } };
  }
});

describe('the size of a frame', () => {
  it('is bounded when it arrives', () => {
    // An unknown field pads the frame to an exact size.
    const filled = (length: number): Buffer => {
      const head = Buffer.from([0x9a, 0x06, 0, 0, 0]);
      const body = length - head.length;
      head.set([(body & 0x7f) | 0x80, ((body >> 7) & 0x7f) | 0x80, body >> 14], 2);
      return Buffer.concat([head, Buffer.alloc(body)]);
    };
    assert.deepEqual(decodeFrame(filled(limits.frameBytesMax)), { kind: 'unknown' });
    expectWireError(
      () => decodeFrame(filled(limits.frameBytesMax + 1)),
      'LIMIT_EXCEEDED',
      undefined,
    );
  });

  it('is bounded when it is sent', () => {
    const election = parseElectionName('e'.repeat(limits.nameBytesMax));
    const frame: Frame = { kind: 'want', elections: Array<typeof election>(600).fill(election) };
    expectWireError(() => encodeFrame(frame), 'LIMIT_EXCEEDED', 'want');
  });

  it('is enough for the largest frame of every kind', () => {
    const longName = 'n'.repeat(limits.nameBytesMax);
    const revision = 2n ** 63n - 1n;
    const longVersion = {
      lineage: 2 ** 32 - 1,
      epoch: revision,
      sequence: revision,
      renewal: 2 ** 32 - 1,
    };
    const entries = Array.from({ length: limits.electionsPerFrameMax }, (_, index) => ({
      election: parseElectionName(`${longName.slice(4)}${1000 + index}`),
      version: longVersion,
    }));
    const after = parseElectionName('a'.repeat(limits.nameBytesMax));
    const upTo = parseElectionName('z'.repeat(limits.nameBytesMax));
    const digest: Frame = { kind: 'digest', after, upTo, entries };
    assert.deepStrictEqual(decodeFrame(encodeFrame(digest)), digest);
    const longContact: Contact = {
      nodeId: longName as Contact['nodeId'],
      generation: Date.UTC(2035, 11, 31),
      address: `${'h'.repeat(limits.addressBytesMax - 6)}:65535` as Contact['address'],
      role: 'elector',
    };
    const refuse: Frame = {
      kind: 'refuse',
      reason: 'full',
      detail: 'd'.repeat(limits.detailBytesMax),
      isIdTaken: true,
      contacts: Array<Contact>(limits.contactsPerFrameMax).fill(longContact),
    };
    assert.deepStrictEqual(decodeFrame(encodeFrame(refuse)), refuse);
    const { nodeId } = longContact;
    const entry: CensusEntry = {
      nodeId,
      parent: nodeId,
      version: longVersion,
      hops: 2 ** 32 - 1,
      ageMs: limits.ageMsMax,
    };
    const reply: Frame = {
      kind: 'census-reply',
      id: 2 ** 32 - 1,
      counted: 2 ** 32 - 1,
      applied: 2 ** 32 - 1,
      last: true,
      behind: Array<CensusEntry>(limits.censusBehindMax).fill(entry),
      entries: Array<CensusEntry>(limits.censusEntriesPerFrameMax).fill(entry),
    };
    assert.deepStrictEqual(decodeFrame(encodeFrame(reply)), reply);
    const state = memberState({
      contact: longContact,
      version: Number.MAX_SAFE_INTEGER,
      status: 'left',
      facts: {
        zone: 'z'.repeat(128),
        build: 'b'.repeat(128),
        metadata: { __proto__: null, key: 'v'.repeat(1024) } as never,
      },
    });
    const { idHash, hash: stateHash } = state;
    const incarnation = limits.incarnationMax;
    const members: Frame = {
      kind: 'members',
      states: [{ state, incarnation, suspected: true, unreachableForMs: limits.ageMsMax }],
      liveness: Array.from({ length: limits.livenessPerFrameMax }, () => {
        return { idHash, stateHash, incarnation, suspected: true };
      }),
      wants: Array<number>(limits.livenessPerFrameMax).fill(-1),
      buckets: Array.from({ length: limits.memberBuckets }, (_, bucket) => bucket),
      more: true,
    };
    assert.deepEqual(decodeFrame(encodeFrame(members)), members);
  });
});

describe('values that are adjusted when they are sent', () => {
  const sealed = encodeRecord({
    kind: 'vacancy',
    election: parseElectionName('payments'),
    version: { lineage: 0, epoch: 5n, sequence: 6n, renewal: 0 },
    issuer: 'elector-1' as never,
  });

  it('the age and hops of a record are capped at their limits', () => {
    const frame = decodeFrame(
      encodeFrame({
        kind: 'push',
        mode: 'lazy',
        sealed,
        ageMs: limits.ageMsMax * 2,
        hops: 300,
        sentAtMs: 0,
      }),
    );
    assert.ok(frame.kind === 'push');
    assert.deepEqual([frame.ageMs, frame.hops], [limits.ageMsMax, limits.hopsMax]);
  });

  it('the detail of a refusal is made to fit', () => {
    const detail = `line\nline ${'é'.repeat(limits.detailBytesMax)}\uD800`;
    const frame = decodeFrame(
      encodeFrame({ kind: 'refuse', reason: 'full', detail, contacts: [] }),
    );
    assert.ok(frame.kind === 'refuse');
    assert.match(frame.detail, /^line line é+$/);
    assert.ok(Buffer.byteLength(frame.detail) > limits.detailBytesMax - 2);
  });
});
