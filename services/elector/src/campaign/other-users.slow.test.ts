/** Tests elections under whose prefix other etcd users have stored more data than fits into one response. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import { eventually, startEtcd } from '@herald/testbed';
import { Etcd } from '../etcd/etcd.ts';
import { cluster, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';

const reports = parseElectionName('reports');
const megabyte = 'x'.repeat(1_000_000);

for (const { what, name, value, isLed } of [
  { what: 'values of deeper keys', name: 'files/', value: megabyte, isLed: true },
  { what: 'values directly below it', name: '', value: megabyte, isLed: true },
  { what: 'names of deeper keys', name: `${megabyte}/`, value: '', isLed: false },
]) {
  test(`P1.6: 70 MB under one election's prefix (${what}) does not block another election`, async () => {
    await using server = await startEtcd();
    const { endpoint } = server;
    using etcd = new Etcd({ endpoints: [endpoint], callTimeoutMs: 30_000, random: () => 0 });
    for (let count = 0; count < 70; count++) {
      await etcd.putIf({ key: `big/${cluster}/${reports}/${name}${count}`, value }, []);
    }
    const gossip = new MemoryGossip(parseNodeId('tier'));
    const options = { name: 'a', prefix: 'big', endpoint, gossip, moreElections: [reports] };
    await using a = await newContestant(options);
    await eventually('the other is led', () => a.candidacy.isLeader() && !a.candidacy.trouble);
    const burdened = a.runtime.candidacies.get(reports);
    if (isLed) await eventually('it is led too', () => burdened?.isLeader());
    else assert.match(burdened?.trouble ?? '', /larger than max/);
  });
}
