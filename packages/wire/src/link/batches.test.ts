/** P7.8: what the signature of a batch proves, and which pushes carry one. */
import assert from 'node:assert/strict';
import { createPublicKey, verify } from 'node:crypto';
import { describe, it } from 'node:test';
import { parseElectionName, parseNodeId, type PushFrame, type SealedRecord } from '@herald/core';
import { fc } from '@herald/testbed/properties';
import { decodeMessage, encodeMessage, type PushesFrame } from './link-messages.ts';
import { PushQueue } from './push-queue.ts';
import { decodeRecord, encodeRecord } from '../messages/record-messages.ts';
import { Batches } from './batches.ts';
import { generateKeyPair } from '../signing/keys.ts';
import { createRecordSigner } from '../signing/record-signer.ts';
import { createTrustSet } from '../signing/trust-set.ts';

const cluster = 'batches';
const [mine, theirs, strange] = [generateKeyPair(), generateKeyPair(), generateKeyPair()];
const signerOf = ({ signingKey }: typeof mine, name = cluster) =>
  createRecordSigner({ cluster: name, signingKey });
const signer = signerOf(mine);
const trustBoth = () =>
  createTrustSet({ cluster, trustedKeys: mine.trustedKey + theirs.trustedKey });

function record(index: number, { by = signer, renewal = 0, padding = 0 } = {}): SealedRecord {
  const id = parseNodeId('a');
  const metadata = Object.fromEntries(
    Array.from({ length: padding }, (_, key) => [`k${key}`, 'x'.repeat(1_000)]),
  );
  return encodeRecord(
    {
      kind: 'leader',
      election: parseElectionName(`e${index}`),
      issuer: id,
      version: { lineage: 0, epoch: 7n, sequence: 7n, renewal },
      leader: { id, address: 'a:1', metadata },
      validityMs: 3_000,
    },
    by,
  );
}

const push = (sealed: SealedRecord): PushFrame => ({
  kind: 'push',
  mode: 'eager',
  sealed,
  ageMs: 1.5,
  hops: 200,
  sentAtMs: -5,
});

const message = (records: readonly SealedRecord[], signature: Uint8Array): PushesFrame => ({
  kind: 'pushes',
  pushes: records.map(push),
  signature,
});

const damaged = ({ bytes, keyId, signature }: SealedRecord): SealedRecord =>
  decodeRecord(bytes, keyId, Buffer.from(signature).reverse());

function takeAll(queue: PushQueue): (PushesFrame | PushFrame)[] {
  const taken = [];
  for (let next = queue.take(); next !== undefined; next = queue.take()) taken.push(next);
  return taken;
}

const [a, b, c] = [record(1), record(2), record(3)];
const signature = signer.signBatch([a, b, c]);

describe('P7.8: the signature of a batch', () => {
  it('is what PROTOCOL.md describes', () => {
    const parts = [a, b, c].flatMap((each) => [each.bytes, each.signature]);
    const content = Buffer.concat([
      Buffer.from(`herald.v1.batch\0${cluster}\0`),
      ...parts.flatMap((part) => [Buffer.of(part.length >> 8, part.length & 255), part]),
    ]);
    assert.ok(verify(null, content, createPublicKey(mine.trustedKey), signature));
  });

  it('makes checks of its single records unnecessary, until its key is removed', () => {
    const trust = trustBoth();
    // Only a record with an invalid signature of its own can show that it is not checked.
    const records = [a, damaged(b)] as const;
    assert.equal(trust.objectionTo(records[1]), 'bad-signature');
    assert.ok(new Batches({ trust }).verify(message(records, signer.signBatch(records))));
    assert.equal(trust.objectionTo(records[1]), undefined);
    trust.replace(theirs.trustedKey);
    assert.equal(trust.objectionTo(records[1]), 'unknown-key');
  });

  const renamed = decodeRecord(b.bytes, theirs.keyId, b.signature);
  const shifted = {
    ...b,
    bytes: Buffer.concat([b.bytes, b.signature.subarray(0, 1)]),
    signature: b.signature.subarray(1),
  };
  const forgeries: Readonly<Record<string, PushesFrame>> = {
    'another record': message([a, record(2, { renewal: 1 }), c], signature),
    'a damaged signature of a record': message([a, damaged(b), c], signature),
    'a record that names another trusted key': message([a, renamed, c], signature),
    'a moved border between a record and its signature': message([a, shifted, c], signature),
    'a record more': message([a, b, c, damaged(record(4))], signature),
    'a record less': message([a, b], signature),
    'another order': message([b, a, c], signature),
    "the signature of a stranger's key": message([a, b, c], signerOf(strange).signBatch([a, b, c])),
    'the signature for another cluster': message([a, b], signerOf(mine, 'other').signBatch([a, b])),
    "a record's own signature": message([a], a.signature),
  };
  for (const [what, forged] of Object.entries(forgeries)) {
    it(`is invalid with ${what}, and is not forwarded`, () => {
      const batches = new Batches({ trust: trustBoth() });
      assert.equal(batches.verify(forged), false);
      assert.equal(batches.startingWith(forged.pushes[0]!.sealed), undefined);
    });
  }

  it('admits no record if it is forged', () => {
    const trust = trustBoth();
    const lie = damaged(b);
    new Batches({ trust }).verify(message([a, lie], signature));
    assert.equal(trust.objectionTo(lie), 'bad-signature');
  });

  it('is neither counted as forged, trusted nor forwarded if its key is unknown', () => {
    const by = signerOf(strange);
    const records = [record(1, { by }), record(2, { by })] as const;
    const trust = trustBoth();
    const batches = new Batches({ trust });
    assert.ok(batches.verify(message(records, by.signBatch(records))));
    assert.equal(trust.objectionTo(records[0]), 'unknown-key');
    assert.equal(batches.startingWith(records[0]), undefined);
  });

  it('covers only records that were signed with the current key', () => {
    const rotating = signerOf(mine);
    const batches = new Batches({ signer: rotating });
    batches.issued(record(1, { by: rotating }));
    rotating.replace(theirs.signingKey);
    const later = [record(2, { by: rotating }), record(3, { by: rotating })] as const;
    for (const sealed of later) batches.issued(sealed);
    batches.close();
    const batch = batches.startingWith(later[0]);
    assert.deepEqual(batch?.records, later);
    assert.equal(trustBoth().objectionToBatch(batch), undefined);
  });
});

describe('the pushes that wait for a link', () => {
  it('wait for their batch to close, while others go ahead', () => {
    const batches = new Batches({ signer });
    const queue = new PushQueue(batches);
    for (const sealed of [a, b]) batches.issued(sealed);
    for (const sealed of [a, b, c]) queue.add(push(sealed));
    assert.deepEqual(takeAll(queue), [push(c)]);
    batches.close();
    assert.deepEqual(takeAll(queue), [message([a, b], signer.signBatch([a, b]))]);
  });

  it('are sent with a batch signature only if all records of the batch are queued', () => {
    const batches = new Batches({ trust: trustBoth() });
    assert.ok(batches.verify(message([a, b, c], signature)));
    const taken = (...records: SealedRecord[]) => {
      const queue = new PushQueue(batches);
      for (const sealed of records) queue.add(push(sealed));
      return takeAll(queue);
    };
    const [before, after, newer] = [record(0), record(4), record(2, { renewal: 1 })];
    assert.deepEqual(taken(before, a, b, c, after), [
      push(before),
      message([a, b, c], signature),
      push(after),
    ]);
    assert.deepEqual(taken(a, c), [{ kind: 'pushes', pushes: [a, c].map(push) }]);
    assert.deepEqual(taken(a, b, c, newer), [{ kind: 'pushes', pushes: [a, newer, c].map(push) }]);
  });

  it('are signed as a part of a batch too, but only if this member has issued them all', () => {
    const batches = new Batches({ signer });
    for (const sealed of [a, b, c]) batches.issued(sealed);
    batches.close();
    const taken = (...records: SealedRecord[]) => {
      const queue = new PushQueue(batches);
      for (const sealed of records) queue.add(push(sealed));
      return takeAll(queue);
    };
    assert.deepEqual(taken(b, c), [message([b, c], signer.signBatch([b, c]))]);
    const foreign = damaged(record(4));
    assert.deepEqual(taken(b, foreign), [{ kind: 'pushes', pushes: [b, foreign].map(push) }]);
    const ofFormerKey = record(5, { by: signerOf(theirs) });
    batches.issued(ofFormerKey);
    batches.close();
    assert.deepEqual(taken(b, ofFormerKey), [
      { kind: 'pushes', pushes: [b, ofFormerKey].map(push) },
    ]);
  });

  it('are each sent once, in messages that fit the limit and have valid signatures', async () => {
    const records = Array.from({ length: 60 }, (_, index) => record(index, { padding: 3 }));
    const step = fc.record({ isSent: fc.nat(30), isLast: fc.nat(30) });
    const steps = fc.array(step, { minLength: records.length, maxLength: records.length });
    const property = fc.property(steps, (choices) => {
      const [sender, receiver] = [new Batches({ signer }), new Batches({ trust: trustBoth() })];
      const queue = new PushQueue(sender);
      const sent = records.filter((sealed, index) => {
        const { isLast, isSent } = choices[index]!;
        sender.issued(sealed);
        if (isLast === 7) sender.close();
        if (isSent !== 7) queue.add(push(sealed));
        return isSent !== 7;
      });
      sender.close();
      const received = takeAll(queue).flatMap((each) => {
        const read = decodeMessage(encodeMessage(each));
        if (read.kind === 'push') return [read];
        assert.ok(read.kind === 'pushes' && receiver.verify(read));
        return read.pushes;
      });
      assert.deepEqual(received, sent.map(push));
    });
    await fc.assert(property, { numRuns: 20 });
  });

  it('are sent without the signature if their batch is too large for one message', () => {
    const records = Array.from({ length: 30 }, (_, index) => record(index, { padding: 3 }));
    const batches = new Batches({ trust: trustBoth() });
    assert.ok(batches.verify(message(records, signer.signBatch(records))));
    const queue = new PushQueue(batches);
    for (const sealed of records) queue.add(push(sealed));
    const isSigned = takeAll(queue).map((each) => 'signature' in each);
    assert.deepEqual(isSigned, [false, false]);
  });

  it('fill few batches, all of them signed, even if the records are large', () => {
    const batches = new Batches({ signer });
    const queue = new PushQueue(batches);
    for (let index = 0; index < 40; index++) {
      const sealed = record(index, { padding: 3 });
      batches.issued(sealed);
      queue.add(push(sealed));
    }
    batches.close();
    const isSigned = takeAll(queue).map((each) => each.kind === 'pushes' && 'signature' in each);
    assert.deepEqual(isSigned, [true, true, true]);
  });
});

describe('P7.8: a batch of gathered records', () => {
  it("has only records that name the root's key, and that the root has verified", () => {
    const batches = new Batches({ signer, trust: trustBoth() });
    batches.gathered([a, record(4, { by: signerOf(theirs) }), damaged(b), c]);
    const batch = batches.startingWith(a)!;
    assert.deepEqual(batch.records, [a, c]);
    assert.equal(trustBoth().objectionToBatch(batch), undefined);
  });

  it('is not signed by a member that verifies nothing', () => {
    const batches = new Batches({ signer });
    batches.gathered([a, b]);
    assert.equal(batches.startingWith(a), undefined);
  });

  it('is split into messages, and holds back no record', () => {
    const batches = new Batches({ signer, trust: trustBoth() });
    const records = Array.from({ length: 400 }, (_, index) => record(index));
    batches.gathered(records);
    const queue = new PushQueue(batches);
    for (const sealed of records) queue.add(push(sealed));
    const messages = takeAll(queue) as PushesFrame[];
    assert.ok(messages.length > 1 && messages.every((each) => each.signature !== undefined));
    assert.equal(messages.flatMap(({ pushes }) => pushes).length, records.length);
  });
});
