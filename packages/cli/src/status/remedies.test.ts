/** Troubles that look alike get the remedy for their own cause, in a cluster in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeraldClientError } from '@herald/client';
import { parseAddress } from '@herald/core';
import {
  clusterOf,
  leader,
  leading,
  never,
  run,
  waiting,
  type Cluster,
} from '../test-support/memory-cluster.ts';

async function statusOf(c: Cluster): Promise<string> {
  const { stdout } = await run(c, ['status', '--join', 'node-1:1', '--json']);
  assert.doesNotMatch(stdout, /vacantForMs|keyFailure/, 'these fields are not public');
  return stdout;
}

test('the advice to wait ends 3 s after the lease of the last leader, however long that was', async () => {
  const c = clusterOf({ 'elector-b': waiting });
  const node = c.network.at('node-1:1');
  const after = (vacantMs: number): Promise<string> => {
    node.hold(leader(17, 60_000), 60_000 + vacantMs);
    // The answer is taken at once, so that it does not age on a busy machine.
    const answer = c.operator.status(parseAddress('elector-b:1'), { election: undefined }, never);
    return statusOf({ ...c, operator: { ...c.operator, status: () => answer } });
  };
  assert.match(await after(1), /wait: a standby takes over/);
  assert.match(await after(19_000), /no standby has taken over/);
});

test('an elector whose keys are not accepted gets no advice on the network', async () => {
  const c = clusterOf({ 'elector-a': leading });
  const failingWith = (error: Error): Promise<string> =>
    statusOf({ ...c, operator: { ...c.operator, status: () => Promise.reject(error) } });
  const untrusted = await failingWith(new HeraldClientError('UNTRUSTED', 'any words'));
  assert.match(untrusted, /trusted-keys\.pem.*correct the keys first, as described above/);
  assert.doesNotMatch(untrusted, /--advertise|revoke/);
  assert.match(await failingWith(new Error('certificate has expired')), /renew the certificate/);
  assert.match(await failingWith(new Error('connect ECONNREFUSED')), /--advertise/);
});
