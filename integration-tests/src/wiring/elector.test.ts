/** The parts of an elector have their own tests. These show that `createElector` connects them. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Server } from 'node:net';
import { after, before, describe, it, type TestContext } from 'node:test';
import { createClient } from '@herald/client';
import {
  createElector,
  createRecordSigner,
  leaderGuard,
  type Elector,
  type ElectorOptions,
} from '@herald/elector';
import {
  foundCluster,
  eventually,
  listenOnLoopback,
  patienceMs,
  portOf,
  startEtcd,
  TcpProxy,
  type EtcdServer,
} from '@herald/testbed';
import { channelOptions, generateKeyPair, NodeClient } from '@herald/wire';
import { Registry } from '@prometheus-io/client';
import { TemporaryCertificates, type Issued } from '../test-support/temporary-certificates.ts';
import { keeperOf, leaderRecord, startMember, tlsCluster } from '../test-support/tls-party.ts';

async function listen(t: TestContext, server: Server): Promise<string> {
  await listenOnLoopback(server);
  t.after(() => server.close());
  return `127.0.0.1:${portOf(server)}`;
}

describe('a real elector with keys', () => {
  const { signingKey, trustedKey: trustedKeys } = generateKeyPair();
  let certificates: TemporaryCertificates;
  let forEtcd: Issued;
  let etcd: EtcdServer;

  before(async () => {
    certificates = await TemporaryCertificates.create(tlsCluster);
    const server = await certificates.write('etcd', {
      commonName: 'etcd',
      hosts: ['127.0.0.1', 'localhost'],
    });
    forEtcd = await certificates.write('for-etcd', { commonName: 'for-etcd' });
    etcd = await startEtcd({ tls: { server: server.files, client: forEtcd.files } });
    await foundCluster(etcd, tlsCluster);
  });

  after(async () => {
    await etcd[Symbol.asyncDispose]();
    await certificates[Symbol.asyncDispose]();
  });

  async function start(id: string, options: ElectorOptions): Promise<Elector> {
    return createElector({
      id,
      listen: '127.0.0.1:0',
      etcd: { endpoints: etcd.endpoint, tls: forEtcd.material, waitMs: patienceMs },
      ttlSeconds: 60,
      handleSignals: false,
      tls: await keeperOf(certificates.authority, 'elector'),
      signingKey,
      trustedKeys,
      ...options,
    });
  }

  it('P7.2: refuses a record that an unknown key has signed', async () => {
    await using elector = await start('a', { elections: ['signatures'] });
    const signer = createRecordSigner({
      cluster: tlsCluster,
      signingKey: generateKeyPair().signingKey,
    });
    const tls = await keeperOf(certificates.authority, 'elector');
    await using other = await startMember('b', 'elector', tls, {
      seeds: [elector.address],
      signer,
    });
    const record = leaderRecord('mail', 'b');
    other.publish(record);

    const { member } = elector;
    const isHeld = (): boolean => member.leader(record.election) !== undefined;
    await eventually(
      'the record to arrive',
      () => isHeld() || member.stats().recordsRefused['unknown-key'] > 0,
    );
    assert.equal(isHeld(), false);
  });

  it('P12.4: stays for 750 ms after the last call of a client that took it for the leader', async (t) => {
    const election = 'linger';
    const server = createHttpServer();
    await using leader = await start('a', { elections: { [election]: await listen(t, server) } });
    await using standby = await start('b', { elections: [election] });
    await eventually(
      'a standby that is linked',
      () => leader.election(election).line.length === 2 && standby.member.links().length > 0,
    );
    const guarded = leaderGuard(leader, election).middleware();
    let calledAtMs = NaN;
    server.on('request', (request, response) => {
      calledAtMs = performance.now();
      guarded(request, response, () => response.end('done'));
    });
    const tls = await keeperOf(certificates.authority, 'client');
    await using client = createClient({ seeds: [leader.address], election, tls, trustedKeys });
    const response = await client.fetch('/', { method: 'POST', timeoutMs: patienceMs });
    assert.equal(await response.text(), 'done');

    const leftAtMs = once(leader.member.closing, 'abort').then(() => performance.now());
    await leader.close({ graceful: true });
    const stayedMs = (await leftAtMs) - calledAtMs;
    assert.ok(stayedMs >= 750, `it stayed for ${stayedMs} ms`);
  });

  it('P12.4: also stays if its only standby appears during the hand-over', async () => {
    const election = 'late-standby';
    await using leader = await start('a', { elections: [election], stopTimeoutMs: patienceMs });
    const leftAtMs = once(leader.member.closing, 'abort').then(() => performance.now());
    // As in a `for await` loop, the hand-over waits until the iterator is used again.
    const loop = leader.election(election).leadership()[Symbol.asyncIterator]();
    const { value: leadership } = await loop.next();
    const closing = leader.close({ graceful: true });
    await using standby = await start('b', { elections: [election] });
    await eventually('the standby to be known', () =>
      leader.election(election).line.includes(standby.id),
    );

    const calledAtMs = performance.now();
    assert.ok(leaderGuard(leader, election).check(leadership?.token), 'the call is refused');
    await Promise.all([loop.return(), closing]);
    const stayedMs = (await leftAtMs) - calledAtMs;
    assert.ok(stayedMs >= 750, `it stayed for ${stayedMs} ms`);
  });

  it('P12.4: a standby stays for its callers if it was announced before it could lead', async () => {
    const election = 'announced';
    await using way = await TcpProxy.start(etcd.endpoint);
    const endpoints = way.endpoint.replace('http:', 'https:');
    await using leader = await start('a', { elections: [election] });
    await eventually('a to lead', () => leader.election(election).isLeader());
    await using slow = await start('b', {
      elections: [election],
      etcd: { endpoints, tls: forEtcd.material, waitMs: patienceMs },
    });
    await eventually('b to wait', () => slow.election(election).state === 'waiting');
    await using last = await start('c', { elections: [election] });
    await eventually('b to know of c', () => slow.election(election).line.includes(last.id));
    const prefix = `herald/${tlsCluster}/${election}/`;
    const keys = await etcd.ctl('get', '--prefix', prefix, '--sort-by=CREATE', '--write-out=json');
    const { kvs } = JSON.parse(keys) as { kvs: { create_revision: number; value: string }[] };
    const epoch = BigInt(kvs[1]!.create_revision);

    way.set({ kind: 'hold' });
    await leader.election(election).stepDown();
    // Electors vouch only for a lease that they have seen for a whole lease time, so the test does it for them.
    const { lineage } = JSON.parse(atob(kvs[1]!.value)) as { lineage: number };
    const version = { lineage, epoch, sequence: epoch, renewal: 0 };
    const record = {
      ...leaderRecord(election, 'b'),
      version,
      stampLead: lineage,
      issuer: leader.id,
    };
    leader.member.publish(record);
    await eventually(
      'b to hear of it',
      () => slow.member.leader(record.election)?.sealed.record.version.epoch === epoch,
    );

    const leftAtMs = once(slow.member.closing, 'abort').then(() => performance.now());
    const calledAtMs = performance.now();
    assert.ok(leaderGuard(slow, election).check(version), 'the call is refused');
    const closing = slow.close({ graceful: true });
    way.set({ kind: 'clear' });
    await closing;
    const stayedMs = (await leftAtMs) - calledAtMs;
    assert.ok(stayedMs >= 750, `it stayed for ${stayedMs} ms`);
  });

  it('P6.8: stops dialling the address of a candidate whose key is gone', async (t) => {
    await using elector = await start('a', { elections: ['seeds'] });
    /** A candidate in etcd, whose address counts connections and closes them. */
    const addCandidate = async (id: string): Promise<{ lease: string; dials: number }> => {
      const [, lease = ''] = (await etcd.ctl('lease', 'grant', '600')).split(' ');
      const candidate = { lease, dials: 0 };
      const address = await listen(
        t,
        createServer((socket) => {
          candidate.dials++;
          socket.destroy();
        }),
      );
      const value = {
        herald: 1,
        id,
        address,
        electorAddress: address,
        metadata: {},
        ttlSeconds: 60,
        priority: 0,
      };
      await etcd.ctl(
        'put',
        '--lease',
        lease,
        `herald/${tlsCluster}/seeds/${lease}`,
        JSON.stringify(value),
      );
      await eventually(`${id} to be dialled`, () => candidate.dials > 0);
      return candidate;
    };
    const departed = await addCandidate('departed');
    await etcd.ctl('lease', 'revoke', departed.lease);
    await eventually('the key to be gone', () => elector.election('seeds').line.length === 1);

    // The dials of a remaining candidate measure the time in which the other would be dialled too.
    const remaining = await addCandidate('remaining');
    const dialsBefore = departed.dials;
    await eventually('further dials', () => remaining.dials >= 6);
    assert.equal(departed.dials, dialsBefore);
  });

  const allFiles = ['cert', 'ca', 'etcd-cert', 'etcd-ca'];

  it('P10.8: reports the expiry of its certificates for etcd to `herald status`', async (t) => {
    await using elector = await start('a', { elections: ['status'] });
    const operator = await keeperOf(certificates.authority, 'operator');
    const stub = new NodeClient(elector.address, operator.channel('member'), channelOptions.query);
    t.after(() => stub.close());
    const files = await new Promise((resolve, reject) => {
      stub.listMembers({ withCertificates: true }, (error, answer) => {
        if (error) reject(error);
        else resolve(answer?.certificates?.map(({ file }) => file));
      });
    });
    assert.deepEqual(files, allFiles);
  });

  it('P10.8: reports the expiry of its certificates for etcd in its metrics', async () => {
    const metrics = new Registry();
    await using elector = await start('a', { elections: ['metrics'], metrics });
    const expiries = await metrics
      .getSingleMetric('herald_certificate_file_expiry_timestamp_seconds')
      ?.get();
    assert.deepEqual(
      expiries?.values.map(({ labels }) => labels),
      allFiles.map((file) => ({ file, elector: elector.id })),
    );
  });
});
