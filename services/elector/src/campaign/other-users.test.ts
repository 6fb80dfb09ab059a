/** Tests that an elector tolerates the keys that other users of a real etcd store under an election's prefix. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import { eventually, startEtcd, type EtcdServer } from '@herald/testbed';
import { fromBytes } from '../etcd/bytes.ts';
import { Etcd } from '../etcd/etcd.ts';
import { cluster, election, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';
import { readProposal } from '../candidates/candidate.ts';

let server: EtcdServer;
let etcd: Etcd;

before(async () => {
  server = await startEtcd();
  etcd = new Etcd({ endpoints: [server.endpoint], callTimeoutMs: 10_000, random: () => 0 });
});
after(async () => {
  etcd[Symbol.dispose]();
  await server[Symbol.asyncDispose]();
});

const join = (prefix: string, moreElections: readonly string[] = []) =>
  newContestant({
    name: 'a',
    prefix,
    moreElections,
    endpoint: server.endpoint,
    // Makes each retry delay as long as the back-off allows.
    random: () => 0.99,
    gossip: new MemoryGossip(parseNodeId('tier')),
  });

const raw = (text: string): string => fromBytes(Buffer.from(text, 'latin1'));

const countUnder = async (prefix: string): Promise<number> =>
  (await etcd.readKeys('no-mark', [prefix])).count;

test('keys without a lease are deleted although their names are not UTF-8', async () => {
  const path = `bytes/${cluster}/${election}/`;
  for (const name of ['\xfe', '\xff']) await etcd.putIf({ key: raw(path + name), value: '' }, []);
  assert.equal(await countUnder(path), 2);
  await using a = await join('bytes');
  await eventually('a leads', () => a.candidacy.isLeader());
  await eventually('only its key is left', async () => (await countUnder(path)) === 1);
});

test('a value that is not UTF-8 is parsed as a foreign candidate without an address', () => {
  const ours = (address: string): string =>
    `{"herald":1,"id":"a","address":"${address}","electorAddress":"h:1","metadata":{},"ttlSeconds":5}`;
  assert.equal(readProposal(ours('h'), 1n).kind, 'herald');
  assert.equal(readProposal(raw(ours('h\xff')), 1n).kind, 'foreign');
  assert.equal(readProposal(raw('h\xff:80'), 1n).leader.address, '');
});

test('a key deletion whose compare fails is retried with back-off', async (t) => {
  await using a = await join('missed');
  await eventually('a leads', () => a.candidacy.isLeader());
  const timesMs: number[] = [];
  const edit = t.mock.method(Etcd.prototype, 'edit', (edits: readonly { do: string }[]) => {
    // Count only deletions, because the history's writes come here too.
    if (edits[0]?.do === 'delete') timesMs.push(performance.now());
    return Promise.resolve([undefined]);
  });
  const key = `missed/${cluster}/${election}/stray`;
  await etcd.putIf({ key, value: '' }, []);
  await eventually('it has tried five times', () => timesMs.length >= 5);
  assert.ok((timesMs[4] ?? 0) - (timesMs[0] ?? 0) > 100);
  edit.mock.restore();
  await eventually('the key is deleted', async () => (await etcd.get(key)) === undefined);
});

test('P1.12: a key without a lease that etcd refuses to delete stops only its own election', async () => {
  // A deletion names the key twice, which makes the request too large.
  await etcd.putIf({ key: `long/${cluster}/reports/${'x'.repeat(900_000)}`, value: '' }, []);
  await etcd.putIf({ key: `long/${cluster}/${election}/short`, value: '' }, []);
  await using a = await join('long', ['reports']);
  const reports = a.runtime.candidacies.get(parseElectionName('reports'));
  await eventually('it is reported', () => reports?.trouble.includes('refuses to delete'));
  await eventually('the other is led', () => a.candidacy.isLeader() && !a.candidacy.trouble);
  assert.equal(reports?.isLeader(), false);
});
