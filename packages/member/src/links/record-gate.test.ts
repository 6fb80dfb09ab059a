/** Tests rule P7: how members handle incoming records that no trusted key has signed. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  parseClusterName,
  parseElectionName,
  type LeaderRecord,
  type SealedRecord,
} from '@herald/core';
import { eventually } from '@herald/testbed';
import {
  createRecordSigner,
  createTrustSet,
  decodeRecord,
  encodeRecord,
  generateKeyPair,
  type RecordObjection,
  type RecordSigner,
  type TrustSet,
} from '@herald/wire';
import type { Member } from '../member.ts';
import { Liar, pushOf } from '../test-support/liar.ts';
import { leaderRecord, startMember, testCluster, testElection } from '../test-support/members.ts';

const [oldKey, newKey, foreignKey] = [generateKeyPair(), generateKeyPair(), generateKeyPair()];

function trusting(...keys: readonly { readonly trustedKey: string }[]): TrustSet {
  const trustedKeys = keys.map(({ trustedKey }) => trustedKey).join('');
  return createTrustSet({ cluster: testCluster, trustedKeys });
}

function signerOf({ signingKey }: { readonly signingKey: string }): RecordSigner {
  return createRecordSigner({ cluster: testCluster, signingKey });
}

function epochOf(member: Member): bigint | undefined {
  return member.leader(testElection)?.sealed.record.version.epoch;
}

function shard(index: number, epoch = 5): LeaderRecord {
  return { ...leaderRecord(epoch), election: parseElectionName(`shard-${index}`) };
}

const signed = encodeRecord(leaderRecord(99), signerOf(oldKey));

/** Forged records. Their epochs are so high that they would replace the genuine record if they were accepted. */
const forgeries: readonly (readonly [RecordObjection, string, SealedRecord])[] = [
  ['unsigned', 'nobody has signed', encodeRecord(leaderRecord(99))],
  [
    'bad-signature',
    'carries the signature of another record',
    decodeRecord(encodeRecord(leaderRecord(100)).bytes, signed.keyId, signed.signature),
  ],
  [
    'bad-signature',
    'was signed for another cluster',
    encodeRecord(
      leaderRecord(99),
      createRecordSigner({ cluster: parseClusterName('elsewhere'), signingKey: oldKey.signingKey }),
    ),
  ],
  [
    'bad-signature',
    'names a trusted key and was signed by another',
    decodeRecord(
      encodeRecord(leaderRecord(99)).bytes,
      oldKey.keyId,
      encodeRecord(leaderRecord(99), signerOf(foreignKey)).signature,
    ),
  ],
];

describe('P7: signature checks of incoming records', () => {
  it('an outdated renewal is ignored without verifying its signature', async (t) => {
    const trust = trusting(oldKey);
    await using member = await startMember('a', { trust, signer: signerOf(oldKey) });
    member.publish(leaderRecord(5, { renewal: 2 }));
    const held = member.leader(testElection);
    const check = t.mock.method(trust, 'objectionTo');
    using liar = new Liar(member.address);
    await liar.welcomed();
    liar.push(encodeRecord(leaderRecord(5, { renewal: 1 })));
    liar.push(encodeRecord(leaderRecord(5, { renewal: 3 })));
    await eventually('the end of the link', () => liar.ended);
    const checked = check.mock.calls.map(
      ({ arguments: [sealed] }) => sealed.record.version.renewal,
    );
    assert.deepEqual([checked, member.leader(testElection)], [[3], held]);
  });

  it('a record signed by a trusted key is forwarded to other members', async () => {
    const trust = trusting(oldKey);
    await using a = await startMember('a', { trust, signer: signerOf(oldKey) });
    await using b = await startMember('b', { trust: trusting(oldKey), seeds: [a.address] });
    await using c = await startMember('c', { trust: trusting(oldKey), seeds: [b.address] });
    await eventually('linked', () => b.links().length === 2 || c.links().length === 2);
    a.publish(leaderRecord(5));
    await eventually('spread', () => epochOf(b) === 5n && epochOf(c) === 5n);
    assert.deepEqual(c.leader(testElection)?.sealed, a.leader(testElection)?.sealed);
  });

  for (const [objection, what, forged] of forgeries) {
    it(`a member refuses a record that ${what}, and closes the link`, async () => {
      const signer = signerOf(oldKey);
      await using a = await startMember('a', { trust: trusting(oldKey), signer });
      await using b = await startMember('b', { trust: trusting(oldKey), seeds: [a.address] });
      await eventually('linked', () => a.links().length === 1);
      a.publish(leaderRecord(5));
      await eventually('the true record', () => epochOf(b) === 5n);
      using liar = new Liar(b.address);
      await liar.welcomed();
      liar.push(forged);
      await eventually('the end of its link', () => liar.ended !== undefined);
      assert.match(liar.ended ?? '', new RegExp(`ABORTED: record refused: ${objection}$`));
      assert.equal(b.stats().recordsRefused[objection], 1);
      // The next genuine record reaches both members, which shows that no forgery was applied and that their link is
      // intact.
      a.publish(leaderRecord(6));
      await eventually('the next true record', () => epochOf(b) === 6n);
      assert.equal(a.stats().recordsRefused[objection], 0);
      assert.equal(a.links().length, 1);
    });
  }

  it('a record signed by an unknown key is dropped, but the link stays open', async () => {
    const trust = trusting(oldKey);
    await using b = await startMember('b', { trust });
    using liar = new Liar(b.address);
    await liar.welcomed();
    liar.push(encodeRecord(leaderRecord(7), signerOf(newKey)));
    await eventually('the refusal', () => b.stats().recordsRefused['unknown-key'] === 1);
    assert.equal(epochOf(b), undefined);
    assert.equal(b.links().length, 1);
    trust.replace(oldKey.trustedKey + newKey.trustedKey);
    liar.push(encodeRecord(leaderRecord(7), signerOf(newKey)));
    await eventually('the record', () => epochOf(b) === 7n);
    assert.equal(liar.ended, undefined);
  });

  it('a key rotation causes no refused records, and the old key is rejected afterwards', async () => {
    const sets = [trusting(oldKey), trusting(oldKey), trusting(oldKey)] as const;
    const signer = signerOf(oldKey);
    await using a = await startMember('a', { trust: sets[0], signer });
    await using b = await startMember('b', { trust: sets[1], seeds: [a.address] });
    await using c = await startMember('c', { trust: sets[2], seeds: [a.address] });
    const all = [a, b, c];
    let epoch = 0;
    const spread = async (): Promise<void> => {
      a.publish(leaderRecord(++epoch));
      const asked = BigInt(epoch);
      await eventually(`epoch ${epoch}`, () => all.every((member) => epochOf(member) === asked));
    };
    await eventually('linked', () => a.links().length === 2);
    await spread();
    for (const set of sets) {
      set.replace(oldKey.trustedKey + newKey.trustedKey);
      await spread();
    }
    signer.replace(newKey.signingKey);
    await spread();
    assert.equal(c.leader(testElection)?.sealed.keyId, newKey.keyId);
    for (const set of sets) {
      set.replace(newKey.trustedKey);
      await spread();
    }
    const links = a.links().length;
    for (const member of all) {
      const { recordsRefused } = member.stats();
      assert.deepEqual(recordsRefused, { unsigned: 0, 'unknown-key': 0, 'bad-signature': 0 });
    }
    using late = new Liar(b.address);
    await late.welcomed();
    late.push(encodeRecord(leaderRecord(99), signerOf(oldKey)));
    await eventually('the refusal', () => b.stats().recordsRefused['unknown-key'] === 1);
    await spread();
    assert.ok(a.links().length >= links, 'no link was lost');
  });

  it('removing a trusted key discards the records that it signed', async () => {
    const sets = [trusting(oldKey, foreignKey), trusting(oldKey, foreignKey)] as const;
    await using a = await startMember('a', { trust: sets[0], signer: signerOf(oldKey) });
    await using b = await startMember('b', { trust: sets[1], seeds: [a.address] });
    await eventually('linked', () => b.links().length === 1);
    a.publish(leaderRecord(5));
    await eventually('the true record', () => epochOf(b) === 5n);
    const seen: (string | bigint | undefined)[] = [];
    const watching = new AbortController();
    const watch = (async () => {
      for await (const answer of b.watch(testElection, { signal: watching.signal })) {
        seen.push(answer.carried?.sealed.record.version.epoch ?? answer.status);
      }
    })();
    using thief = new Liar(b.address);
    await thief.welcomed();
    thief.push(encodeRecord(leaderRecord(2 ** 50), signerOf(foreignKey)));
    await eventually('the stolen key is believed', () => epochOf(a) === 2n ** 50n);
    assert.equal(a.publish(leaderRecord(6)), false, 'nothing true is newer');

    sets[1].replace(oldKey.trustedKey);
    assert.equal(epochOf(b), undefined);
    sets[0].replace(oldKey.trustedKey);
    assert.equal(a.publish(leaderRecord(6)), true);
    await eventually('the next true record', () => epochOf(b) === 6n);
    await eventually('the watch has seen it', () => seen.at(-1) === 6n);
    assert.ok(seen.includes('unknown'));
    watching.abort();
    await watch;
    const { applied, newest } = await b.convergence(testElection);
    assert.deepEqual([applied, newest?.epoch], [2, 6n], 'nobody counts the lie');
  });

  it('warnings about refused records are rate-limited', async () => {
    const lines: string[] = [];
    const none = (): undefined => undefined;
    const warn = (fields: object, message: string): void => {
      lines.push(`${message} ${JSON.stringify(fields)}`);
    };
    const logger = { debug: none, info: none, error: none, warn };
    await using b = await startMember('b', { trust: trusting(oldKey), logger });
    using liar = new Liar(b.address);
    await liar.welcomed();
    for (let epoch = 1; epoch <= 20; epoch++) {
      liar.push(encodeRecord(leaderRecord(epoch), signerOf(foreignKey)));
    }
    await eventually('all counted', () => b.stats().recordsRefused['unknown-key'] === 20);
    const refusals = lines.filter((line) => line.startsWith('record refused'));
    assert.equal(refusals.length, 1);
    assert.match(refusals[0] ?? '', new RegExp(`"unknown-key","keyId":"${foreignKey.keyId}"`));
  });
});

describe('P7.8: signed batches of records', () => {
  /** For each message that this peer received: the number of records, and whether it was signed. */
  const messagesAt = ({ frames }: Liar): string[] =>
    frames.flatMap((each) => {
      if (each.kind !== 'pushes') return each.kind === 'push' ? '1' : [];
      return `${each.pushes.length}${each.signature === undefined ? '' : ' signed'}`;
    });

  it('a burst of records is sent as one signed batch, and a single record is sent alone', async () => {
    await using a = await startMember('a', { trust: trusting(oldKey), signer: signerOf(oldKey) });
    using peer = new Liar(a.address);
    await peer.welcomed();
    for (let index = 0; index < 30; index++) {
      if (index % 10 === 0) await nextTurn();
      a.publish(shard(index));
    }
    await eventually('the batch', () => messagesAt(peer).length > 0);
    a.publish(shard(30));
    await eventually('the single record', () => messagesAt(peer).length > 1);
    assert.deepEqual(messagesAt(peer), ['30 signed', '1']);
  });

  it('closing a member sends the records that are still being batched', async () => {
    await using a = await startMember('a', { trust: trusting(oldKey), signer: signerOf(oldKey) });
    using peer = new Liar(a.address);
    await peer.welcomed();
    for (const index of [1, 2, 3]) a.publish(shard(index));
    await a.close();
    await eventually('the batch', () => messagesAt(peer).length > 0);
    assert.deepEqual(messagesAt(peer), ['3 signed']);
  });

  it('a member applies a batch and forwards it with the original signature', async () => {
    await using b = await startMember('b', { trust: trusting(oldKey) });
    using elector = new Liar(b.address);
    using next = new Liar(b.address, 'next');
    await Promise.all([elector.welcomed(), next.welcomed()]);
    const records = [1, 2, 3].map((index) => encodeRecord(shard(index), signerOf(oldKey)));
    const signature = signerOf(oldKey).signBatch(records);
    elector.say({ kind: 'pushes', pushes: records.map(pushOf), signature });
    const passed = await eventually('the batch', () =>
      next.frames.find((each) => each.kind === 'pushes'),
    );
    assert.deepEqual([passed.signature, b.elections().length], [signature, 3]);
  });

  it('a forged batch closes the link, and none of its records is applied', async () => {
    await using b = await startMember('b', { trust: trusting(oldKey) });
    using liar = new Liar(b.address);
    await liar.welcomed();
    const records = [1, 2, 3].map((index) => encodeRecord(shard(index), signerOf(oldKey)));
    const signature = signerOf(foreignKey).signBatch(records);
    liar.say({ kind: 'pushes', pushes: records.map(pushOf), signature });
    await eventually('the end of its link', () => liar.ended !== undefined);
    assert.match(liar.ended ?? '', /ABORTED: record refused: bad-signature$/);
    assert.deepEqual([b.stats().recordsRefused['bad-signature'], b.elections()], [1, []]);
  });
});

describe('P7: duplicates of the stored record', () => {
  it('a duplicate with an unknown key id is refused', async () => {
    await using b = await startMember('b', { trust: trusting(oldKey) });
    using liar = new Liar(b.address);
    await liar.welcomed();
    liar.push(signed);
    liar.push({ ...signed, keyId: foreignKey.keyId });
    liar.push(encodeRecord(leaderRecord(100), signerOf(oldKey)));
    await eventually('the last record', () => epochOf(b) === 100n);
    assert.equal(b.stats().recordsRefused['unknown-key'], 1);
  });

  const withItsSignature = (record: LeaderRecord): SealedRecord =>
    decodeRecord(encodeRecord(record).bytes, signed.keyId, signed.signature);
  const tamperedCopies = {
    signature: decodeRecord(signed.bytes, signed.keyId, Buffer.from(signed.signature).reverse()),
    version: withItsSignature(leaderRecord(100)),
    content: withItsSignature(leaderRecord(99, { metadata: { forged: 'yes' } })),
  };
  for (const [part, tampered] of Object.entries(tamperedCopies)) {
    it(`an exact duplicate skips verification, but a copy with a different ${part} is refused`, async (t) => {
      const trust = trusting(oldKey);
      const checks = t.mock.method(trust, 'objectionTo');
      await using b = await startMember('b', { trust });
      using liar = new Liar(b.address);
      await liar.welcomed();
      liar.push(signed);
      liar.push(signed);
      liar.push(tampered);
      await eventually('the end of its link', () => liar.ended !== undefined);
      assert.deepEqual(
        checks.mock.calls.map(({ result }) => result),
        [undefined, 'bad-signature'],
      );
    });
  }
});
