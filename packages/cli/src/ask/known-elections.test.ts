/** How commands learn which election is meant, from real electors. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { createElector } from '@herald/elector';
import { exitCodes } from '@herald/program';
import { runHere } from '@herald/program/test-support';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';
import { createProgram } from '../program.ts';

const etcd = await startEtcd();
after(() => etcd[Symbol.asyncDispose]());

async function startLeader(cluster: string, elections: readonly string[]) {
  const elector = await createElector({
    ttlSeconds: 60,
    id: 'one',
    insecure: true,
    listen: '127.0.0.1:0',
    etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
    handleSignals: false,
    cluster,
    elections,
  });
  const run = (line: string, env = {}) => {
    const argv = `${line} --insecure --timeout 30s --join ${elector.address}`.split(' ');
    return runHere(createProgram(), argv, env);
  };
  for (const name of elections) {
    await eventually(`a history of ${name}`, async () => (await run(`history ${name}`)).exit === 0);
  }
  return { run, [Symbol.asyncDispose]: () => elector.close() };
}

const readers = ['leader', 'convergence', 'trace', 'history'];

test("commands that read choose the cluster's only election, and an order does not", async () => {
  await using leader = await startLeader('single', ['payments']);
  for (const command of readers) {
    const { exit, stdout } = await leader.run(`${command} --json`);
    assert.equal(exit, exitCodes.ok, command);
    assert.match(stdout, /"election":"payments"/, command);
  }
  const order = await leader.run('step-down');
  assert.equal(order.exit, exitCodes.badConfiguration);
});

test('among several elections, the argument chooses, also against the variable', async () => {
  await using leader = await startLeader('several', ['orders', 'payments']);
  for (const command of readers) {
    const { exit, stderr } = await leader.run(command);
    assert.equal(exit, exitCodes.badConfiguration, command);
    assert.match(stderr, /name an election.*The known elections are: orders, payments$/m, command);
  }
  for (const command of [...readers, 'status', 'step-down']) {
    const { stdout } = await leader.run(`${command} payments --json`, {
      HERALD_ELECTION: 'orders',
    });
    assert.match(stdout, /"election":"payments"/, command);
    assert.doesNotMatch(stdout, /"election":"orders"/, command);
  }
});
