import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import type { DayPlan } from './plan.ts';
import { installProject, runDay } from './project.ts';

/** The lease is long, because other tests can stall etcd or the leader for seconds. */
const shortDay: DayPlan = {
  setting: {
    hasNodes: false,
    seeds: 'balanced',
    reach: 'all',
    turnMs: 0,
    hasPassword: false,
    isProduction: true,
    ttlSeconds: 15,
    slowParty: { kind: 'pause', party: 'leader', afterMs: 0, ms: 1_000 },
  },
  events: [
    { kind: 'blue/green deployment', oldAddress: 'is silent' },
    { kind: 'certificates renewed' },
    { kind: 'balancer away' },
    { kind: 'step-down' },
    { kind: 'rolling deployment', oldAddress: 'refuses' },
  ],
};

test('P12: on a short ordinary day in the production setting, the packed packages fail no call and cut no work', async () => {
  await using project = await temporaryFolder('herald-day');
  await installProject(project.path);
  const lines: string[] = [];
  const hasPassed = await runDay(project.path, shortDay, (line) => lines.push(line));
  assert.ok(hasPassed, ['the day failed:', ...lines].join('\n'));
});
