/** Counts the members that real electors visit. Their tables are filled with members that do not run. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createClient } from '@herald/client';
import {
  memberState,
  parseNodeId,
  type Address,
  type Input,
  type MemberRecord,
} from '@herald/core';
import { Engine } from '@herald/core/engine';
import { createElector } from '@herald/elector';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';
import { pino } from 'pino';
import { Registry } from '@prometheus-io/client';

interface Table {
  visits: number;
  set: (record: MemberRecord) => void;
}

const tableUrl = new URL('state/member-table.ts', import.meta.resolve('@herald/core'));
const { MemberTable } = (await import(tableUrl.href)) as { MemberTable: { prototype: Table } };

/** They all have the address of a running elector, so that nobody dials them. */
function invented(count: number, address: Address): MemberRecord[] {
  const facts = { zone: '', build: '', metadata: {} };
  return Array.from({ length: count }, (_, index) => {
    const nodeId = parseNodeId(`node-${index}`);
    const contact = { nodeId, generation: 1, address, role: 'node' } as const;
    const state = memberState({ contact, version: 1, status: 'up', facts });
    return { state, incarnation: 0, suspected: false };
  });
}

/** Leaves out the upkeep of links, which draws peers from the whole table at its own pace. */
function visitCounter(t: TestContext, tables: readonly Table[]): () => number {
  const handle = Reflect.get(Engine.prototype, 'handle');
  let upkeep = 0;
  t.mock.method(Engine.prototype, 'handle', function (this: Engine, input: Input, nowMs: number) {
    const before = this.memberVisits;
    const effects = handle.call(this, input, nowMs);
    const kind = input.kind === 'frame' ? input.frame.kind : input.kind;
    if (!['introduce', 'publish', 'pull', 'push'].includes(kind))
      upkeep += this.memberVisits - before;
    return effects;
  });
  return () => tables.reduce((sum, { visits }) => sum + visits, -upkeep);
}

async function visitsAmong(t: TestContext, size: number, etcd: string) {
  const metrics = new Registry();
  const logged: string[] = [];
  const logger = pino({}, { write: (line: string) => void logged.push(line) });
  const options = {
    etcd: { endpoints: etcd, waitMs: patienceMs },
    cluster: `of-${size}`,
    elections: ['x', 'y', 'z'],
    listen: '127.0.0.1:0',
    ttlSeconds: 60,
    insecure: true,
    handleSignals: false,
    lastWill: false,
  };
  const { mock } = t.mock.method(MemberTable.prototype, 'set');
  await using a = await createElector({ ...options, id: 'a' });
  await eventually('a to lead', () => a.elections.every((each) => each.isLeader()));
  await using b = await createElector({ ...options, id: 'b', metrics, logger });
  await eventually(
    'a linked standby',
    () =>
      a.member.memberCounts().live === 2 &&
      b.member.elections().length === 3 &&
      [...a.elections, ...b.elections].every(({ line }) => line.length === 2),
  );
  const tables = [...new Set(mock.calls.map((call) => call.this as Table))];
  mock.restore();
  await using client = createClient({
    seeds: [b.address],
    election: 'x',
    insecure: true,
    timeoutMs: patienceMs,
  });
  await client.getLeader();
  for (const record of invented(size, b.member.address))
    for (const table of tables) table.set(record);
  assert.equal(b.member.memberCounts().live, size + 2);
  // The first sample after a change of the table builds its index.
  for (const { member } of [a, b]) member.listMembers({ sampleSize: 1 });

  const visits = visitCounter(t, tables);
  const visitsOf = async (act: () => Promise<unknown>): Promise<number> => {
    const before = visits();
    await act();
    return visits() - before;
  };
  const takeovers = (count: number): Promise<unknown> =>
    eventually(
      'the takeovers',
      () => logged.filter((each) => each.includes('"took over"')).length === count,
    );
  return {
    lookup: await visitsOf(async () => {
      await client.getLeader({ verify: true });
      await client.close();
    }),
    scrape: await visitsOf(() => metrics.metrics()),
    handOver: await visitsOf(() =>
      Promise.all([a.elections[0]?.stepDown({ to: 'b' }), takeovers(1)]),
    ),
    takeover: await visitsOf(() => Promise.all([a.close(), takeovers(3)])),
  };
}

test('P13.7: a lookup, a scrape, a hand-over and a takeover visit few members', async (t) => {
  await using etcd = await startEtcd();
  for (const size of [50, 5_000]) {
    await t.test(`among ${size}`, async (run) => {
      const visits = await visitsAmong(run, size, etcd.endpoint);
      // A client's sample has up to 64 nodes, and a successor looks the former leader up until it knows the cause.
      assert.ok(Math.max(...Object.values(visits)) < 150, JSON.stringify(visits));
      run.diagnostic(JSON.stringify(visits));
    });
  }
});
