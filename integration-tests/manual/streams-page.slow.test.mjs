/** The samples of docs/STREAMS.md follow their leader. Pauses are reported, not asserted, because they depend on the machine. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { createClient } from '@herald/client';
import { patienceMs, startEtcd } from '@herald/testbed';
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
  fault(program);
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
    it(`${kind}: through a deployment, a crash and a frozen leader`, async (t) => {
      const where = { folder: samples.path, etcd: etcd.endpoint };
      const feed = await newFeed({ ...where, kind, replicasMax: 5, everyMs: 20 });
      const client = createClient({ ...feed.clientOptions, timeoutMs: patienceMs });
      t.after(() => Promise.all([client.close(), feed.close()]));
      await feed.startReplica(longLease);
      await feed.startReplica(longLease);
      const callers = Array.from({ length: callerCount }, () => feed.startCaller(client));
      const all = (word) => Array(callerCount).fill(word);

      for (const round of [1, 2]) {
        await feed.startReplica(shortLease);
        const planned = await change(feed, client, callers, (leader) => leader.signal('SIGTERM'));
        t.diagnostic(`deployment ${round}: ${planned.times}`);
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
      for (const { events, until } of [...callers, late]) {
        await until('the last event', () => events.at(-1).id === last);
        assert.deepEqual(
          events.map(({ id }) => id),
          numbers,
        );
      }
    });
  }
});
