/** Electors that know a real etcd of three members by host names, which the system's resolver looks up. */
import assert from 'node:assert/strict';
import { rm, writeFile } from 'node:fs/promises';
import { after, test, type TestContext } from 'node:test';
import { eventually, heraldProgram, ownNetwork, startEtcd, type Program } from '@herald/testbed';
import { openHosts } from '@herald/testbed/hosts';

const network = ownNetwork();
const hosts = await openHosts(network);
await hosts.install('herald', heraldProgram());
const app = await hosts.add('app-1');
const members = [await hosts.add('etcd-1'), await hosts.add('etcd-2'), await hosts.add('etcd-3')];
const addresses = members.map(({ address }) => address);
const peers = members.map(({ address, name }) => `${name}=http://${address}:2380`).join();
const etcds = members.map((host) =>
  host.start([
    ...[
      'etcd',
      `--name=${host.name}`,
      `--data-dir=${host.home}/data`,
      `--initial-cluster=${peers}`,
    ],
    ...['listen-peer', 'initial-advertise-peer'].map(
      (of) => `--${of}-urls=http://${host.address}:2380`,
    ),
    ...['listen', 'advertise'].map((of) => `--${of}-client-urls=http://${host.address}:2379`),
  ]),
);
after(() => Promise.all(etcds.map((each) => each.kill())));

function startElector(election: string, names: readonly string[], flags: string): Program {
  return app.start([
    ...['herald', 'elector', '--insecure', '--id', election, '--election', election],
    ...[
      '--listen',
      `${app.address}:0`,
      '--etcd',
      names.map((name) => `http://${name}:2379`).join(),
    ],
    ...flags.split(' '),
  ]);
}

/** The address of etcd to which this elector is connected, once there is only one. */
function addressInUse({ pid }: Program): Promise<string> {
  return eventually('one connection to etcd', async () => {
    const sockets = await app.machine.run('ss', '-Htnp', 'state', 'established', 'dport = :2379');
    const own = sockets.split('\n').filter((line) => line.includes(`pid=${pid},`));
    return own.length === 1 ? /([\d.]+):2379/.exec(own[0]!)?.[1] : undefined;
  });
}

const memberAt = (address: string) => members[addresses.indexOf(address)]!.machine;

test('P15.7: with one name for all members, a leader leaves the member that is cut off from its peers', async (t) => {
  network.name('etcd', ...addresses);
  await using elector = startElector('a', ['etcd'], '--ttl 10s');
  await elector.logged('leadership started');
  const first = await addressInUse(elector);
  await memberAt(first).dropOutgoing(`ip daddr { ${addresses.join()} }`);
  t.after(() => memberAt(first).run('nft', 'flush ruleset'));
  await eventually('another member', async () => (await addressInUse(elector)) !== first);
  assert.equal(await elector.stop(), 0);
  assert.equal(elector.stdout.match(/leadership started/g)?.length, 1);
  assert.doesNotMatch(elector.stdout, /lease lost/);
});

/** Adds up a counter over all members. */
async function count(series: RegExp): Promise<number> {
  const pages = addresses.map(async (host) => (await fetch(`http://${host}:2379/metrics`)).text());
  return (await Promise.all(pages)).reduce(
    (sum, page) => sum + Number(series.exec(page)?.[1] ?? 0),
    0,
  );
}

async function renewals(more: number): Promise<void> {
  const series = /^etcd_debugging_lease_renewed_total (\d+)/m;
  const wanted = (await count(series)) + more;
  await eventually('renewals', async () => (await count(series)) >= wanted);
}

/**
 * Starts a leader. `breakAll` removes all names, closes the member in use, and gives the address of
 * the spare that will be tried first to another etcd.
 */
async function leadByNames(t: TestContext, election: string) {
  // With a source after dns, glibc reports the failure of the name server as "no such name".
  await rm(app.path('/etc/nsswitch.conf'));
  await writeFile(app.path('/etc/nsswitch.conf'), 'hosts: dns files\n');
  for (const { address, name } of members) network.name(name, address);
  const other = await startEtcd({ host: network.address });
  const names = members.map(({ name }) => name);
  const leader = startElector(election, names, '--ttl 6s --last-will');
  t.after(() => Promise.all([leader.kill(), other[Symbol.asyncDispose]()]));
  await leader.logged('leadership started');
  await renewals(1);
  const inUse = await addressInUse(leader);
  const breakAll = async (spare: (index: number) => number): Promise<void> => {
    for (const name of names) network.name(name);
    const recycled = addresses[spare(addresses.indexOf(inUse))];
    const rules = `table ip faults {
      chain moved { type nat hook output priority -100; ip daddr ${recycled} tcp dport 2379 dnat to ${new URL(other.endpoint).host}; }
      chain closed { type filter hook output priority 0; ip daddr ${inUse} tcp dport 2379 reject with tcp reset; }
    }`;
    await app.machine.run('nft', rules);
    t.after(() => app.machine.run('nft', 'flush ruleset'));
  };
  return { leader, breakAll };
}

test("P15.8: a leader outlasts the name server and its member, past another etcd at a spare's address", async (t) => {
  const { leader, breakAll } = await leadByNames(t, 'b');
  await breakAll((inUse) => (inUse + 1) % 3);
  await renewals(3);
  assert.equal(await leader.stop(), 0);
  assert.equal(leader.stdout.match(/leadership started/g)?.length, 1);
  assert.doesNotMatch(leader.stdout, /lease lost|lost its history/);
});

test('P15.8: a last will does the same', async (t) => {
  const { leader, breakAll } = await leadByNames(t, 'c');
  const revoked = /^grpc_server_handled_total\{grpc_code="OK",grpc_method="LeaseRevoke".*\} (\d+)/m;
  const before = await count(revoked);
  leader.pause();
  await breakAll((inUse) => (inUse === 0 ? 1 : 0));
  await leader.kill();
  await eventually('the revocation', async () => (await count(revoked)) > before);
});
