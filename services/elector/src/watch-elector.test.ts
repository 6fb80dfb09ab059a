import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseNodeId } from '@herald/core';
import { ownerOfService } from './watch-elector.ts';

const candidate = (id: string, electorHost: string, address: string) => ({
  ...{ id: parseNodeId(id), address, electorAddress: parseAddress(`${electorHost}:7400`) },
  ...{ metadata: {}, priority: 0, ttlSeconds: 3 },
});

for (const [what, hosts, address, owner] of [
  ['a copied address', ['10.0.0.1', '10.0.0.2'], '10.0.0.1:8080', 'first'],
  ['a copied name', ['app-1', 'app-2'], 'http://APP-1:8080/', 'first'],
  ['its own address', ['10.0.0.1', '10.0.0.2'], '10.0.0.2:8080', undefined],
  ['a shared virtual address', ['10.0.0.1', '10.0.0.2'], '10.0.0.9:8080', undefined],
  ['the host that both share', ['10.0.0.1', '10.0.0.1'], '10.0.0.1:8080', undefined],
  ['loopback', ['127.0.0.1', '10.0.0.2'], '127.0.0.1:8080', undefined],
] as const) {
  test(`a standby that publishes ${what} is ${owner ? '' : 'not '}reported as using another elector's service`, () => {
    const candidates = [
      candidate('first', hosts[0], address),
      candidate('second', hosts[1], address),
    ];
    const profile = candidates[1]!;
    assert.equal(ownerOfService({ line: candidates, epoch: 2n, profile }, undefined)?.id, owner);
  });
}

test("the warning about using another elector's service persists after both electors leave the election", () => {
  const former = candidate('first', '10.0.0.1', '10.0.0.1:8080');
  const profile = candidate('second', '10.0.0.2', '10.0.0.1:8080');
  assert.equal(ownerOfService({ line: [], epoch: 0n, profile }, former), former);
  assert.equal(ownerOfService({ line: [profile], epoch: 3n, profile }, former), undefined);
});
