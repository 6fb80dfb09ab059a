/**
 * The samples of docs/STREAMS.md follow their leader. Exact pauses are only reported, because they depend on the
 * machine.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { createClient } from '@herald/client';
import { howToGetBrowser, launchBrowser } from '@herald/lab/test-support';
import { eventually, patienceMs, startEtcd, takeFreePorts } from '@herald/testbed';
import { startHaproxy } from '../src/deploy/haproxy.ts';
import { whyMissing } from '../src/deploy/tools.ts';
import { newFeed, writeSamples } from './streams-page.mjs';

/** The replicas that hand over cannot lose their lease on a busy machine. The test waits for the others' leases. */
const [longLease, shortLease] = [60, 5];
/** More than the ten listeners of a signal at which Node warns. */
const callerCount = 12;

let etcd, samples;
before(async () => {
  etcd = await startEtcd();
  samples = await writeSamples();
});
after(async () => {
  await etcd?.[Symbol.asyncDispose]();
  await samples?.[Symbol.asyncDispose]();
});

/** Applies `fault` to the leader, and waits until each caller has an event from another replica. */
async function change(feed, client, callers, fault) {
  const { address, epoch } = await client.getLeader();
  const { port, program } = feed.replicas.find((each) => address.endsWith(`:${each.port}`));
  for (const { events, until } of callers)
    await until('an event from the leader', () => events.at(-1)?.from === port);
  const marks = callers.map(({ events, ends }) => ({ events: events.length, ends: ends.length }));
  const faultAtMs = performance.now();
  await fault(program);
  await client.getLeader({ minEpoch: epoch + 1n });
  const knownAtMs = performance.now();
  let resumedAtMs = 0;
  for (const [index, { events, until }] of callers.entries()) {
    const { atMs } = await until('an event from the successor', () =>
      events.slice(marks[index].events).find(({ from }) => from !== port),
    );
    resumedAtMs = Math.max(resumedAtMs, atMs);
  }
  const [known, resumed] = [knownAtMs, resumedAtMs].map((atMs) => Math.round(atMs - faultAtMs));
  return {
    program,
    ends: marks.map((mark, index) => callers[index].ends[mark.ends]),
    times: `the successor was known after ${known} ms, and all callers had its events after ${resumed} ms`,
  };
}

describe('every caller receives every event once and in order', { concurrency: true }, () => {
  for (const kind of ['sse', 'ws', 'grpc']) {
    it(`${kind}: through a long and a short hand-over, a crash and a frozen leader`, async (t) => {
      const where = { folder: samples.path, etcd: etcd.endpoint };
      const feed = await newFeed({ ...where, kind, replicasMax: 5, everyMs: 20 });
      const client = createClient({ ...feed.clientOptions, timeoutMs: patienceMs });
      const impatient = createClient({ ...feed.clientOptions, timeoutMs: 500 });
      t.after(() => Promise.all([client.close(), impatient.close(), feed.close()]));
      await feed.startReplica(longLease, { isSlow: true });
      await feed.startReplica(longLease, { isCompressed: kind === 'sse' });
      const callers = Array.from({ length: callerCount }, () => feed.startCaller(client));
      const all = (word) => Array(callerCount).fill(word);

      let waiting;
      const handOvers = {
        long: async (leader) => {
          leader.signal('SIGTERM');
          await callers[0].until('the goodbye', () => callers[0].ends.length > 0);
          waiting = feed.startCaller(impatient);
          await waiting.until('its time limit to pass', () => waiting.ends.includes('waiting'));
          leader.signal('SIGUSR2');
        },
        short: (leader) => leader.signal('SIGTERM'),
      };
      for (const [which, handOver] of Object.entries(handOvers)) {
        await feed.startReplica(shortLease);
        const planned = await change(feed, client, callers, handOver);
        t.diagnostic(`${which} hand-over: ${planned.times}`);
        assert.deepEqual(planned.ends, all('goodbye'));
        await planned.program.ended();
        assert.doesNotMatch(planned.program.stderr, /MaxListeners|ERR_/);
      }

      await feed.startReplica(shortLease);
      const crash = await change(feed, client, callers, (leader) => leader.signal('SIGKILL'));
      t.diagnostic(`crash: ${crash.times}`);
      assert.deepEqual(crash.ends, all('lost'));

      let late;
      const freeze = await change(feed, client, callers, (leader) => {
        leader.pause();
        // The system accepts its connection, so this caller is still connecting when its signal aborts.
        late = feed.startCaller(client);
      });
      t.diagnostic(`frozen leader: ${freeze.times}`);
      assert.deepEqual(freeze.ends, all('lost'));
      await late.until('an event for the late caller', () => late.events.length > 0);

      freeze.program.resume();
      const last = feed.stopWriting();
      const numbers = Array.from({ length: last }, (_, index) => index + 1);
      for (const { events, until } of [...callers, waiting, late]) {
        await until('the last event', () => events.at(-1)?.id === last);
        assert.deepEqual(
          events.map(({ id }) => id),
          numbers,
        );
      }
    });
  }
});

/** Also serves the sample. It holds a call for 1 s instead of 20 s, so a short vacancy has the 503s of a long one. */
async function startProxy({ ports, checkPorts }) {
  const [nobody, states] = await takeFreePorts(2);
  const server = (_, index) => `127.0.0.1:${ports[index]} port ${checkPorts[index]}`;
  const file = `content-type text/javascript file ${join(samples.path, 'browser.js')}`;
  return startHaproxy('haproxy-http.cfg', ['<0>', '<1>', '<2>'], (text) =>
    text
      .replaceAll(/<(\d)>:8080/g, server)
      .replaceAll(/\b9498\b/g, states)
      .replaceAll(':9499', `:${nobody}`)
      .replace('  use_backend', `  http-request return ${file} if { path /browser.js }\n$&`)
      .replace('retries 200', 'retries 10'),
  );
}

it('EventSource receives every event once and in order, through a hand-over and a vacancy', async (t) => {
  const missing = await whyMissing('haproxy', '-v');
  if (missing !== undefined) return t.skip(missing);
  const browser = await launchBrowser();
  if (browser === undefined) return t.skip(howToGetBrowser);
  t.after(() => browser.close());
  const where = { folder: samples.path, etcd: etcd.endpoint };
  const feed = await newFeed({ ...where, kind: 'sse', replicasMax: 3, everyMs: 20 });
  t.after(() => feed.close());
  const startReplica = () => feed.startReplica(longLease, { isCompressed: true });
  await startReplica();
  await startReplica();
  const proxy = await startProxy(feed);
  t.after(() => proxy[Symbol.asyncDispose]());

  const page = await browser.newPage();
  const [events, statuses] = [[], []];
  await page.exposeFunction('record', (event) => events.push(event));
  page.on('response', (response) => statuses.push(response.status()));
  await page.goto(`http://127.0.0.1:${proxy.port}/browser.js`);
  await page.evaluate(`import('/browser.js').then(({ follow }) =>
    follow((event) => record({ ...event, atMs: performance.now() })))`);
  const firstFrom = (replica) =>
    eventually(`an event from replica ${replica}`, () =>
      events.find(({ from }) => from === feed.ports[replica]),
    );

  await firstFrom(0);
  feed.replicas[0].program.signal('SIGTERM');
  const resumed = await firstFrom(1);
  const pauseMs = Math.round(resumed.atMs - events[events.indexOf(resumed) - 1].atMs);
  t.diagnostic(`the hand-over cost ${pauseMs} ms`);
  assert.ok(pauseMs < 3_000, 'Chromium has waited for its default time');

  feed.replicas[1].program.signal('SIGTERM');
  await eventually('two 503s', () => statuses.filter((status) => status === 503).length >= 2);
  await startReplica();
  await firstFrom(2);
  const last = feed.stopWriting();
  await eventually('the last event', () => events.at(-1).id === last);
  assert.deepEqual(
    events.map(({ id }) => id),
    Array.from({ length: last }, (_, index) => index + 1),
  );
});
