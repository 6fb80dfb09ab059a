/** P7 in the client: a record without a trusted signature is ignored, however it arrives. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parseClusterName, type LeaderRecord, type SealedRecord } from '@herald/core';
import {
  createRecordSigner,
  createTrustSet,
  decodeRecord,
  encodeRecord,
  generateKeyPair,
  type TrustSet,
} from '@herald/wire';
import { createOperatorOver } from '../operator.ts';
import {
  claim,
  electorOf,
  failureOf,
  fixture,
  vacancy,
  type Fixture,
} from '../test-support/fixture.ts';

const cluster = parseClusterName('client-tests');
const [ours, others] = [generateKeyPair(), generateKeyPair()];
const signer = createRecordSigner({ cluster, signingKey: ours.signingKey });
const otherSigner = createRecordSigner({ cluster, signingKey: others.signingKey });

const signed = (record: LeaderRecord): SealedRecord => encodeRecord(record, signer);

/** Ways to forge a record that would win if it were accepted. */
const forgeries: Readonly<Record<string, (record: LeaderRecord) => SealedRecord>> = {
  'not signed': (record) => encodeRecord(record),
  'signed by a key that is not among the trusted keys': (record) =>
    encodeRecord(record, otherSigner),
  'does not carry the signature that it claims': (record) =>
    decodeRecord(encodeRecord(record).bytes, ours.keyId, signed(claim(1)).signature),
};

function trusting(...keys: readonly { readonly trustedKey: string }[]): TrustSet {
  const trustedKeys = keys.map(({ trustedKey }) => trustedKey).join('');
  return createTrustSet({ cluster, trustedKeys });
}

/** Lets time pass until `promise` is settled. */
async function settled<T>({ clock }: Fixture, promise: Promise<T>): Promise<T> {
  const state = { isOver: false };
  const over = (): void => {
    state.isOver = true;
  };
  promise.then(over, over);
  for (let passedMs = 0; !state.isOver && passedMs < 10_000; passedMs += 10)
    await clock.advance(10);
  return promise;
}

/** A client of three nodes; the first that it asks is a:1. */
function stage(trustedKeys = trusting(ours)): Fixture {
  const f = fixture({ trustedKeys, random: () => 0 });
  for (const address of ['a:1', 'b:1', 'c:1', electorOf(7), electorOf(9)]) {
    f.network.at(address).seal = signed;
  }
  return f;
}

describe('P7: a client with trusted keys', () => {
  for (const [detail, forge] of Object.entries(forgeries)) {
    it(`asks another node if an answer has an untrusted record (${detail})`, async () => {
      await using f = stage();
      f.network.at('a:1').seal = forge;
      f.network.at('a:1').hold(claim(99));
      f.network.at('b:1').hold(claim(7));
      const leader = await settled(f, f.client.getLeader());
      assert.equal(leader.epoch, 7n);
      const [first] = leader.attempts;
      assert.equal(first?.endpoint, 'a:1');
      assert.equal(first.outcome, 'untrusted');
      assert.match(first.detail ?? '', new RegExp(detail.replace('not signed', 'is not signed')));
      const stats = f.client.stats();
      assert.equal(stats.untrusted, 1);
      assert.ok(stats.endpoints.some(({ address, ejected }) => address === 'a:1' && ejected));
    });

    it(`ignores a refusal with an untrusted record (${detail})`, async () => {
      await using f = stage();
      for (const address of ['a:1', 'b:1', 'c:1']) f.network.at(address).hold(claim(7));
      await settled(f, f.client.getLeader());
      const heard = { endpoint: 'x:1', roundTripMs: 1 };
      f.client.hear({ ...heard, carried: { sealed: forge(claim(99)), ageMs: 0, hops: 0 } });
      assert.equal(f.client.leader?.epoch, 7n);
      assert.equal(f.client.stats().untrusted, 1);
      f.client.hear({ ...heard, carried: { sealed: signed(claim(8)), ageMs: 0, hops: 0 } });
      assert.equal(f.client.leader.epoch, 8n);
    });

    it(`stops watching a node that sends an untrusted record (${detail})`, async () => {
      await using f = stage();
      f.network.at('a:1').seal = forge;
      for (const address of ['a:1', 'b:1', 'c:1']) f.network.at(address).hold(claim(7));
      const update = await settled(f, f.client.watchLeader().next());
      assert.equal(update.value?.epoch, 7n);
      assert.notEqual(update.value.source.endpoint, 'a:1');
      assert.match(f.client.stats().watchTrouble ?? '', /^a:1: its record /);
    });
  }

  it('fails with UNTRUSTED and advice if no node has a trusted record', async () => {
    await using f = stage();
    for (const address of ['a:1', 'b:1', 'c:1']) {
      f.network.at(address).seal = (record) => encodeRecord(record, otherSigner);
      f.network.at(address).hold(claim(7));
    }
    f.network.at('c:1').behaviour = 'refuses';
    const error = await settled(f, failureOf(f.client.getLeader({ timeoutMs: 500 })));
    assert.equal(error.code, 'UNTRUSTED');
    assert.match(
      error.message,
      /that a trusted key has signed.*check that trustedKeys and its clu/,
    );
    assert.equal(f.client.leader, undefined);
  });

  it('rejects a confirmation from an elector if its record is forged', async () => {
    await using f = stage();
    for (const address of ['a:1', 'b:1', 'c:1']) f.network.at(address).hold(claim(7));
    const elector = f.network.at(electorOf(7));
    elector.seal = (record) => encodeRecord(record);
    elector.hold(claim(7));
    elector.leadsUntilMs = 1e9;
    const call = f.client.getLeader({ verify: true, timeoutMs: 500 });
    const error = await settled(f, failureOf(call));
    assert.equal(error.code, 'UNTRUSTED');
    assert.ok(
      error.attempts.some(({ outcome, what }) => what === 'confirm' && outcome === 'untrusted'),
    );
    elector.seal = signed;
    elector.hold(claim(7));
    const leader = await settled(f, f.client.getLeader({ verify: true }));
    assert.equal(leader.verified, true);
  });

  it('keeps working while keys are rotated, and drops the records of a removed key', async () => {
    const trust = trusting(ours);
    await using f = stage(trust);
    const nodes = ['a:1', 'b:1', 'c:1'].map((address) => f.network.at(address));
    for (const node of nodes) node.hold(claim(7));
    await settled(f, f.client.getLeader());
    trust.replace(ours.trustedKey + others.trustedKey);
    assert.equal(f.client.leader?.epoch, 7n);
    for (const node of nodes) {
      node.seal = (record) => encodeRecord(record, otherSigner);
      node.hold(vacancy(7));
      node.hold(claim(9));
    }
    const next = await settled(f, f.client.getLeader({ minEpoch: 9n }));
    assert.equal(next.epoch, 9n);
    assert.equal(f.client.stats().untrusted, 0);

    // The new key was stolen, and the thief has signed an epoch that no real leader will reach.
    f.client.hear({
      carried: { sealed: encodeRecord(claim(2 ** 50), otherSigner), ageMs: 0, hops: 0 },
      endpoint: 'x:1',
      roundTripMs: 1,
    });
    assert.equal(f.client.leader.epoch, 2n ** 50n);
    trust.replace(ours.trustedKey);
    assert.equal(f.client.leader, undefined);
    for (const node of nodes) {
      node.seal = signed;
      node.hold(claim(10));
    }
    assert.equal((await settled(f, f.client.getLeader())).epoch, 10n);
  });
});

describe('P7: an operator with trusted keys', () => {
  it('rejects a status whose record no trusted key has signed', async () => {
    await using f = stage();
    const elector = f.network.at(electorOf(7));
    elector.hold(claim(7));
    const status = () =>
      Promise.resolve({
        electorId: claim(7).issuer,
        elections: [
          {
            ...({
              election: claim(7).election,
              state: 'leading',
              epoch: 7n,
              leadingForMs: 9,
              ledForMs: 9,
              place: 1,
            } as const),
            best: elector.answer(claim(7).election, undefined),
            trouble: '',
          },
        ],
      });
    const raiseLineage = () => Promise.reject(new Error('is not asked'));
    const stepDown = () => Promise.resolve({ steppedDown: false, epoch: 0n });
    const dispose = { [Symbol.asyncDispose]: () => Promise.resolve() };
    await using operator = createOperatorOver({
      elector: electorOf(7),
      trustedKeys: trusting(ours),
      transport: { status, setPaused: status, stepDown, raiseLineage, ...dispose },
    });
    assert.equal((await operator.status()).elections.length, 1);
    elector.seal = (record) => encodeRecord(record, otherSigner);
    elector.hold(claim(7));
    for (const ask of [() => operator.status(), () => operator.pause()]) {
      const error = await failureOf(ask());
      assert.equal(error.code, 'UNTRUSTED');
      assert.match(
        error.message,
        /the elector at elector-7:70 sent an untrusted record: its record is signed/,
      );
    }
  });
});
