/** Calls an endpoint as an elector does, and leaves a will for it. Its arguments are the endpoint, a TTL and maybe a CA. */
import { silentLogger } from '@herald/program/log';
import { Conditions } from '@herald/wire';
import { openGrpcChannel } from '../etcd/grpc-channel.ts';
import { LastWill } from '../last-will/last-will.ts';

const [endpoint = '', ttlMs, ca] = process.argv.slice(2);
// Keeps it alive, as a server would.
setInterval(() => undefined, 60_000);

await openGrpcChannel(endpoint, { ca }, undefined, undefined)
  .call('status', {}, 60_000)
  // The test's server knows whether the call has arrived.
  .catch(() => undefined);
process.chdir('/');
const lastWill = new LastWill({
  endpoints: [endpoint],
  tls: () => ({ ca }),
  ttlMs: Number(ttlMs),
  random: Math.random,
  logger: silentLogger,
  conditions: new Conditions({ logger: silentLogger, nowMs: () => 0 }),
});
lastWill.keep(1n, 0, { endpoint, token: '' });
process.stdout.write(`${JSON.stringify({ msg: 'has a will' })}\n`);
