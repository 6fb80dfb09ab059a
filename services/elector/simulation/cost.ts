/** For tests: the calls and connections that electors cost etcd. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { join } from './scene.ts';
import { World } from './world.ts';

export function slowDown({ machines }: World, replyMs: number, forMs?: number): void {
  for (const { network } of machines) network.disturb(() => ({ replyMs }), forMs);
}

export async function costOf(
  world: World,
  forMs: number,
): Promise<Record<'perSecond' | 'dials' | 'open', number>> {
  const sum = (field: 'dialled' | 'open'): number =>
    world.machines.reduce((all, { network }) => all + network.connections[field], 0);
  const [calls, dials] = [world.checks.figures.calls, sum('dialled')];
  await world.run(forMs);
  const perSecond = ((world.checks.figures.calls - calls) * 1_000) / forMs;
  return { perSecond, dials: sum('dialled') - dials, open: sum('open') };
}

export async function checkCostOfSlowEtcd(t: TestContext, count: number): Promise<void> {
  const world = new World();
  await join(world, 'a');
  for (let n = 1; n < count; n++) world.add(`e${n}`);
  await world.run(3_000);
  const rest = await costOf(world, 1_000);
  slowDown(world, 700, 8_000);
  const [onset, , lasting] = [
    await costOf(world, 2_000),
    await costOf(world, 4_000),
    await costOf(world, 2_000),
  ];
  t.diagnostic(JSON.stringify({ rest, onset, lasting }));
  assert.ok(onset.perSecond <= 6 * rest.perSecond && onset.dials <= 2 * count);
  // Each elector asks once in the last 2 s whether etcd is full (P6.1), and none does in the second at rest.
  assert.ok(lasting.perSecond - count / 2 <= 2 * rest.perSecond);
  assert.deepEqual([lasting.dials, lasting.open], [0, count]);
}
