/** Tests elections under whose prefix other etcd users have stored much data. */
import { test } from 'node:test';
import { parseElectionName, parseNodeId } from '@herald/core';
import { eventually, startEtcd } from '@herald/testbed';
import { Etcd } from '../etcd/etcd.ts';
import { cluster, newContestant } from '../test-support/contest.ts';
import { MemoryGossip } from '../test-support/memory-gossip.ts';

const reports = parseElectionName('reports');
const megabyte = 'x'.repeat(1_000_000);

for (const { what, name, value } of [
  { what: 'values of deeper keys', name: 'files/', value: megabyte },
  { what: 'values directly below it', name: '', value: megabyte },
  { what: 'names of deeper keys', name: `${megabyte}/`, value: '' },
]) {
  test(`P1.6: 70 MB under one election's prefix (${what}) blocks no election`, async () => {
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
    await eventually('it is led too', () => burdened?.isLeader());
  });
}
