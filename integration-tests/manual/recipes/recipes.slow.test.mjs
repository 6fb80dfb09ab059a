/** Takes each recipe of docs/INTEGRATIONS.md, as it is printed, through a rolling deployment under load. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, it } from 'node:test';
import { pathToFileURL } from 'node:url';
import { eventually, patienceMs, startEtcd, startProgram, takeFreePorts } from '@herald/testbed';
import { execute } from '../../../scripts/documents.mjs';
import { assembled, scratch } from '../../packaging/installing.mjs';
import { rabbitMq, redis } from './brokers.mjs';

const CALLERS = 6;
/** How many orders each leader handles before it is replaced. */
const ORDERS = 60;

const page = readFileSync('docs/INTEGRATIONS.md', 'utf8');
const printed = new Map(
  Array.from(page.matchAll(/^### ([^\n]+)\n\n```js\n(.*?)^```$/gms), ([, ...recipe]) => recipe),
);

const home = join(scratch, 'recipes');
cpSync(join(import.meta.dirname, 'project'), home, { recursive: true });
// tRPC's client asks for its own version of the server, even if that is not the latest.
const flags = ['--no-audit', '--ignore-scripts', '--legacy-peer-deps'];
await execute('npm', ['install', ...flags, '--install-links', assembled], { cwd: home });
const callers = await import(pathToFileURL(join(home, 'callers.js')));

const etcd = await startEtcd();
after(() => etcd[Symbol.asyncDispose]());

/** The heading of a recipe, its caller, and the broker of a queue. */
const rows = [
  ['BullMQ', 'bullmq', redis],
  ['amqplib', 'amqplib', rabbitMq],
  ['node:http', 'http'],
  ['Express', 'http'],
  ['Fastify', 'http'],
  ['Hono', 'http'],
  ['NestJS', 'http'],
  ['grpc-js', 'grpc'],
  ['Connect', 'grpc'],
  ['MCP', 'mcpOf2025'],
  ['MCP', 'mcpWithSubscription'],
  ['tRPC', 'trpc'],
  ["Hono's WebSocket", 'webSocket'],
  ['Socket.IO', 'socketIo'],
];

it('every recipe of the page has a row', () => {
  assert.deepEqual(new Set(rows.map(([heading]) => heading)), new Set(printed.keys()));
  assert.equal(page.match(/^```js$/gm).length, printed.size + 1);
});

it("a recipe serves with the page's own service.js", async () => {
  const cwd = join(home, 'trial');
  mkdirSync(cwd);
  const [, service] = /^```js\n(.*?)^```$/ms.exec(page);
  const addresses = `etcd: '${etcd.endpoint}', listen: '127.0.0.1:0'`;
  writeFileSync(join(cwd, 'service.js'), service.replace('insecure: true', `$&, ${addresses}`));
  writeFileSync(join(cwd, 'main.js'), printed.get('node:http'));
  const [PORT] = await takeFreePorts(1);
  const env = { ...process.env, PORT };
  await using replica = startProgram([process.execPath, 'main.js'], { cwd, env });
  const receipt = await eventually('the replica leads', async (note) => {
    assert.ok(replica.isRunning, replica.describeEnd());
    const request = { method: 'POST', body: '{"id":"7"}' };
    const answer = await fetch(`http://127.0.0.1:${PORT}/payments`, request).catch(note);
    return answer?.ok && answer.text();
  });
  assert.match(receipt, /^paid 7 with token \d+:\d+$/);
});

for (const [index, [heading, caller, startBroker]] of rows.entries()) {
  const title = `P12: ${heading}, called by ${caller}, loses, repeats and overlaps no work in a deployment`;
  it(title, { timeout: 5 * patienceMs }, async (t) => {
    const stack = new AsyncDisposableStack();
    t.after(() => stack.disposeAsync());
    const fleet = await fleetOf(`recipe-${index}`, printed.get(heading), startBroker, stack);
    const outcomes = await deploy(fleet, callers[caller], stack);
    checkJournal(fleet.journal(), outcomes);
    t.diagnostic(`${outcomes.size} orders`);
  });
}

/** Two places for replicas of one program. */
async function fleetOf(cluster, program, startBroker, stack) {
  const [main, JOURNAL] = ['js', 'journal'].map((type) => join(home, `${cluster}.${type}`));
  writeFileSync(main, program);
  writeFileSync(JOURNAL, '');
  const env = { ...process.env, ...(await startBroker?.(stack)), JOURNAL };
  const ports = (await takeFreePorts(2)).map(String);
  const seeds = (await takeFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const replicas = [];

  const journal = () =>
    Array.from(
      readFileSync(JOURNAL, 'utf8').matchAll(/^(\w+) (\S+) (\S+) (\d+)\n/gm),
      ([, step, id, token, place]) => ({ step, id, token, place: Number(place) }),
    );

  async function start(place) {
    const OPTIONS = JSON.stringify({ etcd: etcd.endpoint, cluster, listen: seeds[place] });
    const options = {
      env: { ...env, OPTIONS, PLACE: place, PORT: startBroker ? '' : ports[place] },
    };
    replicas[place] = stack.use(startProgram([process.execPath, main], options));
    const count = replicas.filter(Boolean).length;
    await eventually('the replica is a candidate', async () => {
      checkRunning();
      return (await etcd.keys(`herald/${cluster}/payments/`)).length === count;
    });
  }

  async function stop(place) {
    const replica = replicas[place];
    replicas[place] = undefined;
    replica.signal('SIGTERM');
    await eventually('the former leader exits', () => !replica.isRunning);
    // A consumer has no signal handler, so Herald ends it with the signal.
    assert.equal(replica.exit, startBroker ? 'SIGTERM' : 0, replica.describeEnd());
    if (!startBroker) assert.match(replica.stdout, /the database is closed/);
    assert.doesNotMatch(replica.stderr, /Warning/);
  }

  function checkRunning() {
    for (const each of replicas.filter(Boolean)) assert.ok(each.isRunning, each.describeEnd());
  }

  return { checkRunning, env, journal, seeds, start, stop };
}

/**
 * Replaces both replicas, each while it leads. Each first gets an order that fails, and some that are cancelled early.
 * It is stopped during two slow orders, one of whose callers has disconnected.
 *
 * @returns for each order that has to run, its receipt or error
 */
async function deploy(fleet, caller, stack) {
  const { env, journal, seeds } = fleet;
  const outcomes = new Map();
  const until = (what, isDone) =>
    eventually(what, () => {
      fleet.checkRunning();
      checkReceipts(outcomes);
      return isDone();
    });
  const has = (step, id) => journal().some((line) => line.step === step && line.id === id);
  const untilPaid = (id) => eventually(`${id} is paid`, () => has('end', id));
  async function untilBusy(place) {
    const from = journal().length;
    const isEnd = (line, at) => at >= from && line.step === 'end' && line.place === place;
    await until(`replica ${place} works`, () => journal().filter(isEnd).length >= ORDERS);
  }

  await fleet.start(0);
  await fleet.start(1);
  const options = { seeds, election: 'payments', insecure: true, timeoutMs: patienceMs };
  const client = stack.use(callers.createClient(options));
  const connect = () => caller({ client, env, eventually, stack, untilPaid });
  const order = async (pay, id) => outcomes.set(id, await pay({ id }).catch((error) => error));

  let [isLoaded, count] = [true, 0];
  const load = (await Promise.all(Array.from({ length: CALLERS }, connect))).map(async (pay) => {
    while (isLoaded) await order(pay, `quick-${count++}`);
  });
  try {
    for (const place of [0, 1]) {
      await untilBusy(place);
      const [patient, impatient] = [await connect(), await connect()];
      await patient({ id: `failing-${place}` }).catch(() => undefined);
      for (const ms of [0, 2, 10]) {
        const hasty = await connect();
        hasty({ id: `hasty-${count++}` }, AbortSignal.timeout(ms)).catch(() => undefined);
      }
      const [slow, abandoned] = [`slow-${place}`, `abandoned-${place}`];
      const disconnect = new AbortController();
      load.push(order(patient, slow));
      impatient({ id: abandoned }, disconnect.signal).catch(() => undefined);
      await until('the slow orders run', () => has('start', slow) && has('start', abandoned));
      disconnect.abort();
      await untilBusy(place);
      await fleet.stop(place);
      await fleet.start(place);
    }
    await untilBusy(0);
  } finally {
    isLoaded = false;
  }
  await Promise.all(load);
  checkReceipts(outcomes);
  return outcomes;
}

function checkReceipts(outcomes) {
  const isWrong = ([id, outcome]) => outcome !== `paid ${id}` && outcome !== callers.unknown;
  const wrong = [...outcomes].filter(isWrong).map(([id, outcome]) => `${id}: ${outcome}`);
  assert.deepEqual(wrong, [], `${wrong.length} of ${outcomes.size} orders failed: ${wrong[0]}`);
}

/** The replicas append to one file, so its lines are in the order of time. */
function checkJournal(lines, outcomes) {
  const idsOf = (wanted) => lines.filter(({ step }) => step === wanted).map(({ id }) => id);
  const [started, ended] = [idsOf('start'), new Set(idsOf('end'))];
  const paid = [...outcomes.keys()].filter((id) => outcomes.get(id) !== callers.unknown);
  const lost = [...started, ...paid].filter((id) => !ended.has(id));
  const repeated = started.filter((id, at) => started.indexOf(id) !== at);
  assert.deepEqual({ lost, repeated }, { lost: [], repeated: [] });
  const turns = lines.map(({ token }) => token).filter((token, at, all) => token !== all[at - 1]);
  assert.equal(turns.length, 3, `three leaders work one after the other, and not ${turns}`);
}
