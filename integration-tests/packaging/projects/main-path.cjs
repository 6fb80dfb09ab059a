/** An elector with keys leads, and a stub of each package's client calls its guarded server. */
const assert = require('node:assert/strict');
const { promisify } = require('node:util');
const grpc = require('@grpc/grpc-js');
const { createElector, leaderGuard } = require('herald');

const packages = {
  herald: {
    ...require('herald/client'),
    ...require('herald/client/grpc'),
    ...require('herald/client/opentelemetry'),
  },
  '@herald/client': {
    ...require('@herald/client'),
    ...require('@herald/client/grpc'),
    ...require('@herald/client/opentelemetry'),
  },
};

const { ETCD, KEYS, LISTEN, SERVICE } = process.env;
const election = 'payments';
const timeoutMs = 30_000;

const service = {
  epoch: {
    path: '/test.Leader/Epoch',
    requestSerialize: Buffer.from,
    requestDeserialize: String,
    responseSerialize: Buffer.from,
    responseDeserialize: String,
  },
};
const Stub = grpc.makeGenericClientConstructor(service, 'test.Leader');

async function main() {
  const elector = await createElector({
    elections: { [election]: SERVICE },
    etcd: ETCD,
    keys: `${KEYS}/elector`,
    listen: LISTEN,
  });
  const guard = leaderGuard(elector, election);
  const server = new grpc.Server({ interceptors: [guard.interceptor()] });
  server.addService(service, { epoch: (_, answer) => answer(null, `${guard.leadership().epoch}`) });
  await promisify(server.bindAsync).call(server, SERVICE, grpc.ServerCredentials.createInsecure());

  for (const [name, { createClient, leaderChannel, openTelemetryHooks }] of Object.entries(
    packages,
  )) {
    const hooks = openTelemetryHooks();
    const client = createClient({ seeds: [LISTEN], election, keys: `${KEYS}/client`, hooks });
    const leader = await client.getLeader({ timeoutMs });
    const { target, options } = leaderChannel(client);
    const stub = new Stub(target, grpc.credentials.createInsecure(), options);
    const epoch = await promisify(stub.epoch).call(stub, 'which?', {
      deadline: Date.now() + timeoutMs,
    });
    assert.equal(epoch, `${leader.epoch}`);
    console.log(`${name} reached the leader`);
    stub.close();
    await client.close();
  }

  await elector.close();
  server.forceShutdown();
}

main();
