/**
 * Tests the unmodified compose environment: docs/COMPOSE.md holds, each container has only the access that it needs,
 * and the cluster recovers from a restart. Faults are tested in `faults/`.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { createClient, HeraldClientError } from '@herald/client';
import { eventually } from '@herald/testbed';
import { findCompose, prepareCompose, type Container } from './compose-cluster.ts';
import { openPage } from './compose-page.ts';

const election = 'payments';
/** Three electors, ten nodes and the published one. */
const memberCount = 14;
/** The time limit for steps that take seconds on an idle machine, with room for two dozen containers on a busy one. */
const patienceMs = 120_000;
const askMs = 5_000;

interface KnownLeader {
  readonly id: string;
  readonly epoch: bigint;
}

test('docker-compose.yml', async (t) => {
  const { program, version } = findCompose();
  t.diagnostic(`Compose ${version}`);
  await using cluster = await prepareCompose(program);
  const { compose, inspect, succeed, withOwnPorts } = cluster;
  // Fifty nodes take minutes on two cores, so only compose-1.slow.test.ts starts them all.
  await using page = await openPage(t, cluster, (text) =>
    text.replace('node=50', 'node=12').replaceAll(/\b54\b/g, '16'),
  );
  await page.runUntil('Watch a client');

  await t.test('is healthy when `up --wait` returns', async () => {
    const others = (await inspect()).filter(({ State }) => State.Health?.Status !== 'healthy');
    assert.deepEqual(
      others.map(serviceOf).sort(),
      ['certs', 'init'],
      'no tool has started, such as `follow`',
    );
  });

  await page.runUntil('More nodes');

  const address = withOwnPorts('127.0.0.1:7410');
  const keys = join(cluster.folder, 'keys/compose/client');
  await using client = createClient({ keys, seeds: [address], election, cacheMs: 0 });

  const herald = (...args: readonly string[]) => compose('run', '--rm', '-T', 'herald', ...args);
  const operator = (...args: readonly string[]) =>
    compose('run', '--rm', '-T', 'operator', ...args);
  const inside = (service: string, ...command: readonly string[]) =>
    compose('exec', '-T', service, ...command);

  async function until<T>(what: string, condition: () => Promise<T | false>): Promise<T> {
    try {
      return await eventually(what, condition, { timeoutMs: patienceMs, pollMs: 250 });
    } catch (error) {
      const { stdout: logs } = await compose('logs', '--no-color', '--tail', '5');
      throw new Error(`${String(error)}\n${logs}`, { cause: error });
    }
  }

  /** Waits until `by` members know a leader with an epoch above `afterEpoch`. */
  function untilKnown(by: number, afterEpoch = 0n): Promise<KnownLeader> {
    return until(`a leader after epoch ${afterEpoch}, known by ${by} members`, async () => {
      try {
        const minEpoch = afterEpoch + 1n;
        const { leaderId: id, epoch } = await client.getLeader({ minEpoch, timeoutMs: askMs });
        const { newest, applied } = await client.convergence({ timeoutMs: askMs });
        return newest?.epoch === epoch && applied >= by && { id, epoch };
      } catch (error) {
        if (error instanceof HeraldClientError) return false;
        throw error;
      }
    });
  }

  await t.test('starts, and elects a leader that all members know', async () => {
    const { id, epoch } = await untilKnown(memberCount);
    const asked = await herald('leader', '--verify', '--timeout', '30s', '--json');
    assert.equal(asked.exit, 0, asked.stderr);
    const { leaderId, epoch: told, verified } = JSON.parse(asked.stdout) as Record<string, unknown>;
    assert.deepEqual([leaderId, told, verified], [id, String(epoch), true]);
    assert.match(
      await (await fetch(withOwnPorts('http://127.0.0.1:9410'))).text(),
      /<title>Herald/,
    );
    assert.equal((await fetch(withOwnPorts('http://127.0.0.1:9410/readyz'))).status, 200);
  });

  await t.test('names each node after its container', async () => {
    const { stdout } = await herald('members');
    const names = Array.from({ length: 10 }, (_, index) => `node-${index + 1}`);
    for (const name of [...names, 'published-node']) {
      assert.match(stdout, new RegExp(`^${name} `, 'm'));
    }
  });

  await t.test('passes `herald doctor` inside an elector and a node', async () => {
    for (const service of ['elector-1', 'published-node']) {
      const { stdout, stderr } = await inside(service, 'herald', 'doctor');
      assert.match(stdout, /^ok +cluster compose/m, stdout + stderr);
      // ETCD_IMAGE may name an old etcd.
      assert.doesNotMatch(stdout, /^WRONG(?! +etcd \S+ version )/m);
    }
  });

  await t.test('gives no container more than it needs', async () => {
    const containers = await inspect();
    const certs = containers.filter((container) => serviceOf(container) === 'certs');
    assert.deepEqual(
      certs.map(({ HostConfig, State }) => [State.ExitCode, HostConfig.NetworkMode]),
      [[0, 'none']],
      'the container that made the keys has exited with 0, and had no network',
    );
    for (const { Config, HostConfig, Name } of containers) {
      assert.equal(HostConfig.ReadonlyRootfs, true, `${Name} cannot write to its image`);
      assert.deepEqual(HostConfig.CapDrop, ['ALL'], `${Name} has no capability`);
      assert.deepEqual(HostConfig.SecurityOpt, ['no-new-privileges:true'], Name);
      assert.ok(HostConfig.Memory > 0 && HostConfig.NanoCpus > 0, `${Name} is bounded`);
      assert.equal(Config.User, '1000:1000', `${Name} is not root`);
    }
  });

  await t.test('gives no container the secrets of another', async () => {
    const secretsOf = async (service: string) => {
      const { stdout } = await inside(service, 'find', '/keys', '-name', '*.key');
      return stdout.trim().split(/\s+/).sort();
    };
    assert.deepEqual(await secretsOf('published-node'), ['/keys/cert.key']);
    const ofElector = ['/keys/cert.key', '/keys/etcd.key', '/keys/signing.key'];
    assert.deepEqual(await secretsOf('elector-1'), ofElector);
    const signingKeyOf = async (service: string) =>
      (await inside(service, 'cat', '/keys/signing.key')).stdout;
    assert.notEqual(await signingKeyOf('elector-1'), await signingKeyOf('elector-2'));
    const change = await inside('published-node', 'sh', '-c', 'echo >> /keys/ca.pem');
    assert.match(change.stderr, /Read-only file system/);
  });

  await t.test('refuses callers without TLS', async () => {
    await using stranger = createClient({ seeds: [address], election, insecure: true });
    await assert.rejects(stranger.getLeader({ timeoutMs: askMs }), {
      code: 'UNREACHABLE',
      message: /speaks TLS while we do not/,
    });
  });

  await t.test('lets only an operator step a leader down', async () => {
    const first = await untilKnown(memberCount);
    const asClient = await herald('step-down');
    const asNode = await inside('published-node', 'herald', 'step-down', '--election', election);
    for (const { stderr } of [asClient, asNode]) {
      assert.match(stderr, /PERMISSION_DENIED: .* operator is needed/);
    }
    const { exit, stderr } = await operator('step-down', '--timeout', '30s');
    assert.equal(exit, 0, stderr);
    assert.notEqual((await untilKnown(memberCount, first.epoch)).id, first.id);
  });

  await t.test('opens etcd to electors and to nobody else', async () => {
    /** etcd's answer to a service that presents this certificate, or none: `200`, or the error. */
    const askEtcd = async (service: string, certificate?: string) => {
      const files = certificate && { cert: `${certificate}.pem`, key: `${certificate}.key` };
      const script = `
        // Only etcd's check of the client is tested here, so its own certificate is not verified.
        const options = { rejectUnauthorized: false };
        for (const [name, file] of Object.entries(${JSON.stringify(files ?? {})})) {
          options[name] = require('node:fs').readFileSync('/keys/' + file);
        }
        require('node:https')
          .get('https://etcd-1:2379/version', options, (answer) => {
            console.log(answer.statusCode);
            answer.resume();
          })
          .on('error', (error) => console.log(String(error)));`;
      return (await inside(service, 'node', '--eval', script)).stdout.trim();
    };
    assert.equal(await askEtcd('elector-1', 'etcd'), '200');
    // Herald's CA has signed both certificates, and etcd does not trust that CA.
    assert.match(await askEtcd('elector-1', 'cert'), /alert/);
    assert.match(await askEtcd('published-node', 'cert'), /alert/);
    assert.match(await askEtcd('published-node'), /alert/);
  });

  await t.test('fails no POST in a planned change, through HAProxy or the client', async () => {
    const first = await untilKnown(memberCount);
    const addressMap = (await succeed('echo "$HERALD_ADDRESS_MAP"')).trim();
    await using mapped = createClient({ keys, seeds: [address], election, addressMap });
    const method = 'POST';
    let isStopped = false;
    const keepCalling = async (call: () => Promise<Response>): Promise<void> => {
      const hasMoved = async (): Promise<boolean> => {
        const response = await call();
        const text = await response.text();
        assert.equal(response.status, 200, text);
        return isStopped && !text.includes(first.id.replace('elector', 'payments'));
      };
      await eventually('the successor to answer', hasMoved, { timeoutMs: patienceMs, pollMs: 10 });
    };
    await Promise.all([
      keepCalling(() => fetch(withOwnPorts('http://127.0.0.1:17480/payments'), { method })),
      keepCalling(() => mapped.fetch('/payments', { method, timeoutMs: patienceMs })),
      succeed(`docker compose stop ${first.id}`).then(() => (isStopped = true)),
    ]);
  });

  await t.test('recovers after every container was stopped and started', async () => {
    const first = await untilKnown(memberCount - 1);
    // `restart` is avoided, because Docker miscounts the containers in a network when some stop while others start, and
    // then refuses to remove the network.
    for (const command of [['stop'], ['up', '--detach']]) {
      const { exit, stderr } = await compose(...command);
      assert.equal(exit, 0, stderr);
    }
    await untilKnown(memberCount, first.epoch);
    // The containers may have other addresses now.
    await until('HAProxy to find the leader', async () => {
      const { exit } = await cluster.run(withOwnPorts('curl -f http://127.0.0.1:17480/payments/1'));
      return exit === 0;
    });
  });

  // The first health checks take half a minute, so the page goes on meanwhile.
  const restarted = (await inspect()).filter(
    (container) => !['certs', 'init'].includes(serviceOf(container) ?? ''),
  );
  await page.runUntil('Clean up');

  await t.test('reports every restarted container as healthy', async () => {
    await until('every container to be healthy', async () => {
      const healthy = (await inspect()).filter(({ State }) => State.Health?.Status === 'healthy');
      return restarted.every(({ Name }) => healthy.some((each) => each.Name === Name));
    });
    for (const { Name, State } of await inspect()) {
      assert.equal(State.OOMKilled, false, `${Name} has memory enough`);
    }
  });

  await page.runToEnd();
});

function serviceOf({ Config }: Container): string | undefined {
  return Config.Labels['com.docker.compose.service'];
}
