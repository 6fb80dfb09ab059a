/** The broadcast tree after a leader has died, and after a healthy leader has merely lost a link. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { defaultTuning, parseElectionName } from '@herald/core';
import { leaderLosses, Stage, type StageOptions } from './stage.ts';

function formed(options: Partial<StageOptions> = {}): Stage {
  const stage = new Stage({ nodes: 20, seed: 1, formed: true, ...options });
  stage.form();
  return stage;
}

function assertNoLazyPushNeeded(stage: Stage, how: (typeof leaderLosses)[number]): void {
  const lastMs = Math.max(...stage.loseLeader(how).afterMs.values());
  assert.equal(stage.spread.missing, 0);
  assert.ok(lastMs < defaultTuning.lazyDelayMs, `the last member knew after ${lastMs} ms`);
}

function pushesDuring({ simulation }: Stage, act: () => void): number {
  const total = (): number =>
    simulation.members
      .flatMap(({ engine }) => Object.values(engine.pushesSent))
      .reduce((sum, count) => sum + count);
  const before = total();
  act();
  return total() - before;
}

/** Counts the closed links of the leader's neighbours, and the grafts that any member sends because a link closed. */
function watchClosedLinks({ simulation }: Stage): { ofLeader: number; grafts: number } {
  const seen = { ofLeader: 0, grafts: 0 };
  simulation.observers.push({
    stepped: (_member, _input, effects) => {
      const down = effects.find((effect) => effect.kind === 'link-down');
      if (down === undefined) return;
      if (down.peer.nodeId === 'elector-0') seen.ofLeader++;
      seen.grafts += effects.filter((it) => it.kind === 'send' && it.frame.kind === 'graft').length;
    },
  });
  return seen;
}

describe("P3.9: a successor's record reaches all members before a lazy push is due", () => {
  for (const how of leaderLosses)
    it(`after the root's ${how}`, () => assertNoLazyPushNeeded(formed(), how));

  it('after the crash of a leader that is not the root', () => {
    const stage = formed();
    stage.etcd.runService(parseElectionName('a-first'), 5);
    stage.wait(3000);
    assertNoLazyPushNeeded(stage, 'crash-with-last-will');
  });
});

describe('P3.9: beside a healthy leader', () => {
  it('a link that breaks each second adds at most 60 % to the pushes, and none afterwards', () => {
    const stage = formed({ nodes: 10 });
    stage.wait(800); // each link breaks just before a renewal, which then crosses the spare links
    const atRest = pushesDuring(stage, () => stage.wait(5000));
    const flapping = pushesDuring(stage, () => {
      for (let second = 0; second < 5; second++) {
        const links = stage.simulation.host(0).engine.links();
        stage.simulation.cutLink(0, links.find(({ eager }) => eager)!.id);
        stage.wait(1000);
      }
    });
    assert.ok(flapping <= 1.6 * atRest, `${flapping} pushes, and ${atRest} at rest`);
    stage.wait(8000); // rounds reconnect the members whose grafts were taken back
    assert.equal(
      pushesDuring(stage, () => stage.wait(5000)),
      atRest,
    );
  });

  it('the routine replacement of its links causes no graft', () => {
    const stage = formed({ nodes: 12, tuning: { rotationMs: 4000 } });
    const seen = watchClosedLinks(stage);
    stage.wait(10_000);
    assert.ok(seen.ofLeader > 0);
    assert.equal(seen.grafts, 0);
  });

  it('the death of other members causes no graft', () => {
    const stage = formed();
    const seen = watchClosedLinks(stage);
    stage.killAndDetect(stage.someNodes(8), 'process', 5000);
    assert.equal(seen.grafts, 0);
  });
});
