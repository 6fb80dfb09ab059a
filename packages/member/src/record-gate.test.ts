/** P7 on links: how members handle records that no trusted key has signed. */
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
import type { Member } from './member.ts';
import { Liar, pushOf } from './test-support/liar.ts';
import { leaderRecord, startMember, testCluster, testElection } from './test-support/members.ts';

const [oldKey, newKey, strange] = [generateKeyPair(), generateKeyPair(), generateKeyPair()];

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

/** Each has an epoch that would win if it were accepted. */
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
      encodeRecord(leaderRecord(99), signerOf(strange)).signature,
    ),
  ],
];

describe('P7: records on links', () => {
  it('cost no check of their signature if a later renewal is held, and are not accepted', async (t) => {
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

  it('are passed on if a trusted elector has signed them', async () => {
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
    it(`that ${what} are refused and counted, and end their link with the reason`, async () => {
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
      // The next genuine record reaches both members, so no forgery was applied and only the liar's
      // link ended.
      a.publish(leaderRecord(6));
      await eventually('the next true record', () => epochOf(b) === 6n);
      assert.equal(a.stats().recordsRefused[objection], 0);
      assert.equal(a.links().length, 1);
    });
  }

  it('with an unknown key are dropped without ending the link, because the key may become known', async () => {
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

  it('are never refused during an orderly key rotation, and the old key is rejected afterwards', async () => {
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

  it('are forgotten with their key, so that a stolen key cannot block newer ones for ever', async () => {
    const sets = [trusting(oldKey, strange), trusting(oldKey, strange)] as const;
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
    thief.push(encodeRecord(leaderRecord(2 ** 50), signerOf(strange)));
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

  it('are logged at a limited rate when they are refused', async () => {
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
      liar.push(encodeRecord(leaderRecord(epoch), signerOf(strange)));
    }
    await eventually('all counted', () => b.stats().recordsRefused['unknown-key'] === 20);
    const refusals = lines.filter((line) => line.startsWith('record refused'));
    assert.equal(refusals.length, 1);
    assert.match(refusals[0] ?? '', new RegExp(`"unknown-key","keyId":"${strange.keyId}"`));
  });
});

describe('P7.8: batches on links', () => {
  /** For each message that this peer received: the number of records, and whether it was signed. */
  const messagesAt = ({ frames }: Liar): string[] =>
    frames.flatMap((each) => {
      if (each.kind !== 'pushes') return each.kind === 'push' ? '1' : [];
      return `${each.pushes.length}${each.signature === undefined ? '' : ' signed'}`;
    });

  it('collect the records that an elector issues in consecutive turns, and a single record is sent alone', async () => {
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

  it('are not lost when their elector stops at once', async () => {
    await using a = await startMember('a', { trust: trusting(oldKey), signer: signerOf(oldKey) });
    using peer = new Liar(a.address);
    await peer.welcomed();
    for (const index of [1, 2, 3]) a.publish(shard(index));
    await a.close();
    await eventually('the batch', () => messagesAt(peer).length > 0);
    assert.deepEqual(messagesAt(peer), ['3 signed']);
  });

  it('are applied and passed on with their signature', async () => {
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

  it('that are forged end their link, and none of their records is applied', async () => {
    await using b = await startMember('b', { trust: trusting(oldKey) });
    using liar = new Liar(b.address);
    await liar.welcomed();
    const records = [1, 2, 3].map((index) => encodeRecord(shard(index), signerOf(oldKey)));
    const signature = signerOf(strange).signBatch(records);
    liar.say({ kind: 'pushes', pushes: records.map(pushOf), signature });
    await eventually('the end of its link', () => liar.ended !== undefined);
    assert.match(liar.ended ?? '', /ABORTED: record refused: bad-signature$/);
    assert.deepEqual([b.stats().recordsRefused['bad-signature'], b.elections()], [1, []]);
  });
});

describe('P7: a copy of a record that is held', () => {
  it('is refused if it names another key', async () => {
    await using b = await startMember('b', { trust: trusting(oldKey) });
    using liar = new Liar(b.address);
    await liar.welcomed();
    liar.push(signed);
    liar.push({ ...signed, keyId: strange.keyId });
    liar.push(encodeRecord(leaderRecord(100), signerOf(oldKey)));
    await eventually('the last record', () => epochOf(b) === 100n);
    assert.equal(b.stats().recordsRefused['unknown-key'], 1);
  });

  const withItsSignature = (record: LeaderRecord): SealedRecord =>
    decodeRecord(encodeRecord(record).bytes, signed.keyId, signed.signature);
  const lies = {
    signature: decodeRecord(signed.bytes, signed.keyId, Buffer.from(signed.signature).reverse()),
    version: withItsSignature(leaderRecord(100)),
    content: withItsSignature(leaderRecord(99, { metadata: { forged: 'yes' } })),
  };
  for (const [part, lie] of Object.entries(lies)) {
    it(`is not checked again, unless its ${part} differs`, async (t) => {
      const trust = trusting(oldKey);
      const checks = t.mock.method(trust, 'objectionTo');
      await using b = await startMember('b', { trust });
      using liar = new Liar(b.address);
      await liar.welcomed();
      liar.push(signed);
      liar.push(signed);
      liar.push(lie);
      await eventually('the end of its link', () => liar.ended !== undefined);
      assert.deepEqual(
        checks.mock.calls.map(({ result }) => result),
        [undefined, 'bad-signature'],
      );
    });
  }
});
