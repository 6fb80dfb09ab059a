/**
 * The brokers of the queue recipes. Each runs on loopback until `stack` is disposed, and returns the recipe's
 * variables.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { accepts, eventually, startProgram, takeFreePorts, temporaryFolder } from '@herald/testbed';

/** Where `.ci/install-tools --release` puts RabbitMQ. Debian's script on the PATH would switch to another user. */
const RABBITMQ_FOLDERS = ['/var/cache/herald-rabbitmq/bin', '/usr/lib/rabbitmq/bin'];

async function serve(stack, port, words, options) {
  const program = stack.use(startProgram(words, options));
  const isReady = () => {
    assert.ok(program.isRunning, program.describeEnd());
    return accepts('127.0.0.1', port);
  };
  await eventually(`${words[0]} listens`, isReady, { timeoutMs: 180_000 });
}

export async function redis(stack) {
  const [port] = await takeFreePorts(1);
  const flags = ['--bind', '127.0.0.1', '--port', String(port), '--save', ''];
  await serve(stack, port, ['redis-server', ...flags]);
  return { REDIS_URL: `redis://127.0.0.1:${port}` };
}

export async function rabbitMq(stack) {
  const { path: home } = stack.use(await temporaryFolder('herald-rabbitmq'));
  const [port, erlangPort, epmdPort] = await takeFreePorts(3);
  const settings = [`listeners.tcp.1 = 127.0.0.1:${port}`, 'log.console = true', ''];
  writeFileSync(join(home, 'rabbitmq.conf'), settings.join('\n'));
  const env = {
    PATH: [...RABBITMQ_FOLDERS, process.env.PATH].join(delimiter),
    HOME: home,
    ERL_EPMD_ADDRESS: '127.0.0.1',
    ERL_EPMD_PORT: String(epmdPort),
    RABBITMQ_CONFIG_FILE: join(home, 'rabbitmq.conf'),
    RABBITMQ_DIST_PORT: String(erlangPort),
    RABBITMQ_ENABLED_PLUGINS_FILE: join(home, 'plugins'),
    RABBITMQ_LOG_BASE: home,
    RABBITMQ_MNESIA_BASE: home,
    RABBITMQ_NODENAME: 'recipes@localhost',
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: '-kernel inet_dist_use_interface {127,0,0,1}',
  };
  // Otherwise Erlang starts its name server as a daemon, which outlives the test.
  await serve(stack, epmdPort, ['epmd'], { env });
  await serve(stack, port, ['rabbitmq-server'], { env });
  return { AMQP_URL: `amqp://127.0.0.1:${port}` };
}
