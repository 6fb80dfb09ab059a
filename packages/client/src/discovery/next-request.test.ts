import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EndpointPool } from './endpoints.ts';
import { isBetter } from './next-request.ts';
import type { Watch } from './watch.ts';

test('P13.4: another node replaces a watched node only if it is the home, or the home is an elector', () => {
  const at = (endpoint: string) =>
    ({ endpoint, how: 'lookup', outcome: 'current' }) as unknown as Watch;
  const isNode = (address: string): boolean => address.startsWith('node');
  const replaces = (other: string, home: string): boolean =>
    isBetter(at(other), at('node:1'), { home, isNode } as unknown as EndpointPool);
  assert.deepEqual(
    ['node:1', 'node:2', 'elector:1'].map((home) => replaces('node:2', home)),
    [false, true, true],
  );
  assert.equal(replaces('elector:1', 'elector:1'), false);
});
