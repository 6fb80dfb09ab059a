/** P15.4: which party is blamed for a lost lease, in the log and in the history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runtimeOf } from '#src/candidacy';
import type { Machine } from './machine.ts';
import { lost } from './network.ts';
import { candidacyOf, join, untilLeads } from './scene.ts';
import { World } from './world.ts';
import { describeCause } from '#src/term/cause';

type Fault = (world: World, a: Machine) => unknown;

const hang: Fault = (_, a) => a.network.disturb(() => lost);
const stop: Fault = (world) => world.etcd.stop(8_000);
const andPause =
  (fault: Fault, afterMs: number, pauseMs: number): Fault =>
  async (world, a) => {
    fault(world, a);
    await world.run(afterMs);
    a.life.process.pause(pauseMs);
  };

const silent = 'etcd was slow or unreachable: no answer for N ms';
const blocked = 'this process was blocked for N ms or more';
const stalled = 'the process stalled for N ms or more';
const cases: Record<string, readonly [Fault, log: string, history: string]> = {
  'a hanging etcd': [hang, silent, 'etcd unreachable: a renewal got no answer for N ms'],
  'an etcd that answers too late': [
    (_, a) => a.network.disturb(() => ({ requestMs: 2_600 })),
    silent,
    'etcd unreachable: a renewal got no answer for N ms',
  ],
  'a stopped etcd': [stop, 'etcd was unreachable (…)', 'etcd unreachable: a renewal failed (…)'],
  'a blocked process': [andPause(() => 0, 0, 4_000), blocked, `event loop blocked: ${stalled}`],
  'a process that is blocked while an answer is on its way': [
    andPause((_, a) => a.network.disturb(() => ({ requestMs: 250 })), 1_000, 4_000),
    blocked,
    `event loop blocked: ${stalled}`,
  ],
  'a hanging etcd and a short pause': [
    andPause(hang, 100, 1_000),
    `${silent}, and ${blocked}`,
    `etcd unreachable: a renewal got no answer for N ms; also, ${stalled}`,
  ],
  'a hanging etcd and a long pause': [
    andPause(hang, 1_200, 4_000),
    `${blocked}, and ${silent}`,
    `event loop blocked: ${stalled}; also, etcd gave no answer for N ms`,
  ],
  'a stopped etcd and a short pause': [
    andPause(stop, 100, 1_000),
    `etcd was unreachable (…), and ${blocked}`,
    `etcd unreachable: a renewal failed (…); also, ${stalled}`,
  ],
};

const outline = (text = ''): string => text.replace(/\(.*\)/, '(…)').replace(/\d+ ms/g, 'N ms');

for (const [name, [fault, log, history]] of Object.entries(cases)) {
  test(`P15.4: ${name} is named as the cause`, async (t) => {
    // The fault begins at several points of the renewer's beat.
    for (const startMs of [3_000, 3_125, 3_250, 3_375]) {
      const lines: string[] = [];
      const world = new World({ log: (_, line) => lines.push(line) });
      const a = await join(world, 'a');
      await untilLeads(world, a);
      await world.run(startMs);
      const { ticket } = runtimeOf(candidacyOf(a)).campaign.term!;
      await fault(world, a);
      await world.run(5_000);
      const warning = outline(lines.find((line) => line.includes('lease lost')));
      const summary = describeCause(ticket.cause!);
      if (startMs === 3_000) t.diagnostic(summary);
      assert.ok(warning.includes(`lease lost, because ${log}`), warning);
      assert.equal(warning.includes('etcd'), log.includes('etcd'), warning);
      assert.equal(outline(summary), history);
    }
  });
}

for (const [name, isProxy, password, renewsForMs, isNamed] of [
  ['a password behind a proxy that never renews', true, 'secret', 0, true],
  ['an outage of an older etcd, which renews through the proxy', true, 'secret', 5_000, false],
  ['a proxy without a password', true, undefined, 0, false],
  ['a password without a proxy', false, 'secret', 0, false],
] as const) {
  test(`P15.4: the log ${isNamed ? 'names' : 'does not name'} grpc-proxy for ${name}`, async () => {
    const lines: string[] = [];
    const world = new World({ password, log: (_, line) => lines.push(line) });
    if (isProxy) world.etcd.model.memberList = () => ({ header: null as never, members: [] });
    const { network } = world.add('a');
    await world.run(renewsForMs);
    network.disturb(({ method }) => (method === 'leaseKeepAlive' ? lost : undefined));
    await world.run(5_000);
    const warning = lines.find((line) => line.includes('lease lost'));
    assert.equal(warning?.includes('grpc-proxy'), isNamed, warning);
  });
}
