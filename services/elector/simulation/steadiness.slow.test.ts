/** P15 in an election with more keys than a renewal lists. */
import { test } from 'node:test';
import { checkCostOfSlowEtcd } from './cost.ts';

test('P15.3: 100 electors at a slow etcd open their spares once, and then send twice as much', (t) =>
  checkCostOfSlowEtcd(t, 100));
