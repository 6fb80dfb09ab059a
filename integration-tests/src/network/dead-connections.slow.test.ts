/**
 * Connections that die silently are detected, both those that Herald accepts and those that it opens. TCP alone needs
 * 15 minutes.
 */
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { test } from 'node:test';
import {
  Client,
  credentials,
  Server,
  ServerCredentials,
  type handleUnaryCall,
} from '@grpc/grpc-js';
import { createClient } from '@herald/client';
import { leaderChannel } from '@herald/client/grpc';
import {
  countConnections,
  eventually,
  ownNetwork,
  startEtcd,
  startHerald,
  startProgram,
} from '@herald/testbed';

const network = ownNetwork();

// A grpc-js server keeps the socket of a dead connection even after shutdown, which would keep this process alive.
subscribe('net.server.socket', (event) => {
  (event as { readonly socket: Socket }).socket.unref();
});

const ports = { grpc: 7_400, http: 9_400, dns: 5_300 } as const;

/** Follows over HTTP, and holds a connection to each of the other ports. */
const followScript = `
  const [, host, ...ports] = process.argv;
  const [grpc, http, dns] = ports.map(Number);
  require('node:http2').connect('http://' + host + ':' + grpc).on('error', () => {});
  require('node:net').connect(dns, host).on('error', () => {});
  require('node:http').get({ host, port: http, path: '/v1/elections/payments/watch' }, (answer) => {
    answer.on('error', () => {}).once('data', () => console.log('follows')).resume();
  }).on('error', () => {});`;

test('P6: the connections of callers whose machine vanished are released', async () => {
  const far = await network.machine('far');
  await using node = startHerald([
    ...['node', '--listen', `0.0.0.0:${ports.grpc}`, '--advertise', `${network.address}:7400`],
    ...['--http-listen', `0.0.0.0:${ports.http}`, '--dns-listen', `0.0.0.0:${ports.dns}`],
  ]);
  await node.logged('HTTP server ready');
  await node.logged('DNS server ready');
  const numbers = Object.values(ports).map(String);
  const words = [process.execPath, '--eval', followScript, network.address, ...numbers];
  await using follower = startProgram(words, { on: far });
  await follower.logged('follows');
  const held = async (): Promise<string> => {
    const counts = Object.values(ports).map((port) => countConnections(node.pid, port));
    return (await Promise.all(counts)).join();
  };
  await eventually('a connection to each port', async () => (await held()) === '1,1,1');
  await network.cutOff(far);
  await eventually('all of them to be gone', async () => (await held()) === '0,0,0');
});

test('P5: clients and stubs go on after a balancer forgot their connections', async (t) => {
  const service = new Server();
  t.after(() => service.forceShutdown());
  const path = '/test.Service/Call';
  const same = (bytes: Buffer): Buffer => bytes;
  const pay: handleUnaryCall<Buffer, Buffer> = (_, answer) => {
    answer(null, Buffer.from('paid'));
  };
  service.register(path, pay, same, same, 'unary');
  const servicePort = await new Promise<number>((resolve, reject) => {
    const insecure = ServerCredentials.createInsecure();
    service.bindAsync(`${network.address}:0`, insecure, (error, port) => {
      if (error === null) resolve(port);
      else reject(error);
    });
  });
  const [members, leaders] = await Promise.all([
    network.balancer('members', 80, [`${network.address}:7401`]),
    network.balancer('leaders', 80, [`${network.address}:${servicePort}`]),
  ]);
  await using etcd = await startEtcd();
  await using elector = startHerald([
    ...['elector', '--listen', '0.0.0.0:7401', '--check', 'off'],
    ...['--etcd', etcd.endpoint, '--election', `payments=${leaders.address}`],
    // Clients learn of this address, and must not reach it past the balancer.
    ...['--advertise', '10.77.0.250:7401'],
  ]);
  await elector.logged('leadership started');

  const seeds = [members.address];
  await using client = createClient({ seeds, election: 'payments', insecure: true });
  const ask = (): Promise<boolean> =>
    client.getLeader({ timeoutMs: 1_000 }).then(
      () => true,
      () => false,
    );
  const { options, target } = leaderChannel(client);
  const stub = new Client(target, credentials.createInsecure(), options);
  const call = (): Promise<boolean> =>
    new Promise((resolve) => {
      const deadline = new Date(Date.now() + 1_000);
      stub.makeUnaryRequest(path, same, same, Buffer.alloc(0), { deadline }, (error) => {
        resolve(error === null);
      });
    });
  try {
    const both = async (): Promise<boolean> =>
      (await Promise.all([ask(), call()])).every((isWell) => isWell);
    await eventually('an answer and a call', both);
    await Promise.all([members.forgetFlows(), leaders.forgetFlows()]);
    await eventually('the next ones', both);
  } finally {
    stub.close();
  }
});
