/**
 * Herald in real-world networks: names that resolve to several members, changing addresses, IPv6 only, and unusual host
 * names.
 */
import assert from 'node:assert/strict';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { createClient } from '@herald/client';
import {
  eventually,
  ownNetwork,
  runHerald,
  startEtcd,
  startHerald,
  temporaryFolder,
  type Machine,
  type Program,
} from '@herald/testbed';

const network = ownNetwork();
const port = 7410;

function startNode(on: Machine, words: readonly string[]): Program {
  return startHerald(
    ['node', '--listen', `0.0.0.0:${port}`, '--id', on.name, ...words],
    {},
    { on },
  );
}

/** The members that one member knows to be there, as `name at address`. */
async function membersOf(machine: Machine, host = machine.address): Promise<string> {
  const words = ['members', '--json', '--join', `${host}:${port}`];
  const { stdout } = await runHerald(words, {}, { on: machine });
  const { members = [] } = (stdout === '' ? {} : JSON.parse(stdout)) as {
    readonly members?: readonly Readonly<Record<string, string>>[];
  };
  const live = members.filter(({ reachability }) => reachability === 'reachable');
  return live
    .map(({ nodeId, address }) => `${nodeId} at ${address}`)
    .toSorted()
    .join(', ');
}

test('members that join by one name find all members behind it, including those added to it later', async () => {
  const machines = await Promise.all(['a', 'b', 'c', 'd'].map((name) => network.machine(name)));
  const [a, b, c, d] = machines as [Machine, Machine, Machine, Machine];
  const untilKnown = (by: Machine, ...known: readonly Machine[]): Promise<unknown> => {
    const expected = known.map(({ address, name }) => `${name} at ${address}:${port}`).join(', ');
    return eventually(
      `${by.name} to know ${expected}`,
      async () => (await membersOf(by)) === expected,
    );
  };
  const nodeOf = (on: Machine, name: string): Program =>
    startNode(on, ['--advertise', `own-address:${port}`, '--join', `${name}:${port}`]);
  network.name('members.test', a.address, b.address);
  network.name('others.test', c.address, d.address);
  await using first = nodeOf(a, 'members.test');
  await using second = nodeOf(b, 'members.test');
  await using third = nodeOf(c, 'others.test');
  await using fourth = nodeOf(d, 'others.test');
  await untilKnown(a, a, b);
  await untilKnown(c, c, d);
  network.name('members.test', ...machines.map(({ address }) => address));
  await untilKnown(a, ...machines);
  await untilKnown(d, ...machines);
  assert.ok([first, second, third, fourth].every(({ isRunning }) => isRunning));
});

test('an elector whose address changes advertises the new one, for itself and its service', async () => {
  const [stays, moves] = [await network.machine('stays'), await network.machine('moves')];
  await using etcd = await startEtcd({ host: network.address });
  await using node = startNode(stays, ['--advertise', `own-address:${port}`]);
  await node.logged('node ready');
  const own = ['--advertise', `own-address:${port}`, '--election', 'payments=own-address:8080'];
  const words = [
    'elector',
    '--id',
    'moves',
    '--listen',
    `0.0.0.0:${port}`,
    '--check',
    'off',
    ...own,
  ];
  const joining = ['--etcd', etcd.endpoint, '--join', `stays:${port}`];
  await using elector = startHerald([...words, ...joining], {}, { on: moves });
  const isToldAt = async (host: string): Promise<boolean> => {
    const asked = ['leader', '--election', 'payments', '--join', `${stays.address}:${port}`];
    return (await runHerald(asked, {}, { on: stays })).stdout.includes(`${host}:8080`);
  };
  await elector.logged('leadership started');
  await eventually('the leader to be known', () => isToldAt(moves.address));
  await moves.move('10.77.0.99');
  await eventually('its new address to be known', async () =>
    (await membersOf(stays)).includes(`moves at 10.77.0.99:${port}`),
  );
  await eventually('that of its service, too', () => isToldAt('10.77.0.99'));
});

test('a client resolves a name again when the old address stops answering', async () => {
  const [old, fresh] = [await network.machine('old'), await network.machine('fresh')];
  await using before = startNode(old, ['--advertise', `own-address:${port}`]);
  await using after = startNode(fresh, ['--advertise', `own-address:${port}`]);
  await Promise.all([before, after].map((node) => node.logged('node ready')));
  network.name('moving.test', old.address);
  await using client = createClient({
    insecure: true,
    seeds: [`moving.test:${port}`],
    election: 'payments',
  });
  const finds = async ({ name }: Machine): Promise<boolean> => {
    const list = await client.listMembers({ timeoutMs: 1_000 }).catch(() => undefined);
    return list?.members[0]?.contact.nodeId === name;
  };
  await eventually('the first one to answer', () => finds(old));
  await before.stop();
  network.name('moving.test', fresh.address);
  // This takes a second. grpc-js alone would keep the old address for 30 s.
  await eventually('the other one to answer', () => finds(fresh), { timeoutMs: 25_000 });
});

test('with keys, a member listens for IPv4 and IPv6, and identifies IPv4 peers by their plain address', async () => {
  await using folder = await temporaryFolder('herald-network');
  await runHerald(['certs', '--cluster', 'prod', '--elector', 'one', '--out', folder.path]);
  const six = await network.machine('six', 6);
  const secured = ['node', '--keys', join(folder.path, 'node')];
  await using node = startHerald([...secured, '--advertise', `own-address:${port}`], plain, {
    on: six,
  });
  const { address } = await node.logged('node ready');
  assert.equal(address, `[${six.address}]:${port}`);
  await reached(six.address);

  await using both = startHerald([...secured, '--advertise', `${network.address}:${port}`], plain);
  await both.logged('node ready');
  await reached(network.address6);
  await reached(network.address);
  const refused = await both.logged('refused a connection or a call');
  assert.ok([network.address, network.address6].includes(String(refused['peer'])));
});

/** Turns off the plain text that tests use by default. */
const plain = { HERALD_INSECURE: '' };

/** Sends bytes that are not TLS, and waits until the connection is closed. */
function reached(host: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, host, () => socket.end('no TLS\r\n\r\n'));
    socket.on('error', reject).on('close', () => {
      resolve();
    });
    socket.resume();
  });
}

test('host names that gRPC would take for schemes are dialled as written, and so is etcd at port 80', async () => {
  const names = ['dns', 'unix', 'ipv4', 'ipv6', 'herald', 'xds'];
  const machine = await network.machine('odd');
  for (const name of names) network.name(name, machine.address);
  await using node = startNode(machine, ['--advertise', `herald:${port}`]);
  await node.logged('node ready');
  for (const name of names) {
    assert.equal(await membersOf(machine, name), `odd at herald:${port}`, name);
  }
  await using etcd = await startEtcd();
  const forwarder = createServer((near) => {
    const far = connect(Number(new URL(etcd.endpoint).port), '127.0.0.1');
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).pipe(near);
  });
  forwarder.listen(80, network.address);
  network.name('unix', network.address);
  const joining = ['--join', `herald:${port}`, '--advertise', `${network.address}:7400`];
  const words = ['elector', '--election', 'payments', '--etcd', 'http://unix', ...joining];
  await using elector = startHerald([...words, '--listen', '0.0.0.0:7400']);
  await elector.logged('leadership started');
  await elector.logged('joined the cluster');
  forwarder.close();
});
