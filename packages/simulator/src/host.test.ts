/**
 * Simulated processes and machines behave like real ones when they pause, are slow, or end in any
 * of three ways.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import type { Effect, Input } from '@herald/core';

import { uniformLatency } from './latency.ts';
import type { SimulatedMember, SimulationObserver } from './observer.ts';
import { simulatedRecord } from './records.ts';
import { Simulation, type SimulationOptions } from './simulation.ts';

interface Step {
  readonly atMs: number;
  readonly member: number;
  readonly input: Input;
  readonly effects: readonly Effect[];
}

/** A few members without electors, and all inputs that they handled. */
class Bench implements SimulationObserver {
  readonly steps: Step[] = [];
  readonly simulation: Simulation;

  constructor(options: Partial<SimulationOptions> = {}) {
    this.simulation = new Simulation({
      nodes: 6,
      electors: 1,
      seed: 1,
      startOverMs: 100,
      ...options,
    });
    this.simulation.observers.push(this);
    this.simulation.run(5000);
    this.steps.length = 0;
  }

  stepped(member: SimulatedMember, input: Input, effects: readonly Effect[]): void {
    this.steps.push({ atMs: this.simulation.nowMs, member: member.index, input, effects });
  }

  of(member: number): Step[] {
    return this.steps.filter((step) => step.member === member);
  }

  closings(): Extract<Input, { kind: 'link-closed' }>[] {
    return this.steps.flatMap(({ input }) => (input.kind === 'link-closed' ? input : []));
  }

  wait(ms: number): void {
    this.simulation.run(this.simulation.nowMs + ms);
  }
}

describe('a pause', () => {
  it('holds all inputs back, and then handles them in order before the timer', () => {
    const bench = new Bench();
    const endsMs = bench.simulation.nowMs + 5000;
    bench.simulation.pause(2, 5000);
    bench.wait(4999);
    assert.deepEqual(bench.of(2), []);
    bench.wait(100);
    const caughtUp = bench.of(2);
    assert.ok(caughtUp.length > 3, `${caughtUp.length} steps`);
    assert.ok(caughtUp.every(({ atMs }) => atMs >= endsMs));
    const kinds = caughtUp.map(({ input }) => input.kind);
    assert.ok(kinds.includes('frame') && kinds.includes('wake'));
    assert.ok(kinds.indexOf('frame') < kinds.indexOf('wake'));
    bench.steps.length = 0;
    bench.wait(5000);
    const wakes = bench.of(2).filter(({ input }) => input.kind === 'wake');
    assert.ok(wakes.length >= 4, 'its timer goes on');
  });

  it('that overlaps another one ends when the later of the two does', () => {
    const bench = new Bench();
    bench.simulation.pause(2, 1000);
    bench.simulation.pause(2, 3000);
    bench.simulation.pause(2, 500);
    bench.wait(2999);
    assert.deepEqual(bench.of(2), []);
    bench.wait(1000);
    assert.ok(bench.of(2).length > 0);
  });
});

describe('a slow member', () => {
  it('handles its frames one after the other, at its own pace', () => {
    const bench = new Bench({ frameCostMs: 0.5 });
    bench.simulation.slowDown(2, 100);
    bench.wait(20_000);
    const frames = bench.of(2).filter(({ input }) => input.kind === 'frame');
    assert.ok(frames.length > 10);
    for (const [index, { atMs }] of frames.entries()) {
      const before = frames[index - 1];
      if (before !== undefined) assert.ok(atMs - before.atMs >= 50 - 1e-6);
    }
  });
});

describe('a member whose sending takes time', () => {
  it('sends its frames one after the other, each after its cost has passed', () => {
    const bench = new Bench({ sendCostMs: 5, latency: uniformLatency(1, 1) });
    const startMs = bench.simulation.nowMs;
    bench.simulation.publish(0, simulatedRecord(1));
    bench.wait(1000);
    const direct = bench.steps
      .filter(({ effects }) =>
        effects.some((each) => each.kind === 'applied' && each.held.hops === 1),
      )
      .map(({ atMs }) => atMs - startMs);
    assert.ok(direct.length > 1, `${direct.length} heard it from the first`);
    for (const [index, atMs] of direct.entries()) {
      const before = direct[index - 1] ?? 1;
      assert.ok(atMs - before >= 5 - 1e-6);
    }
  });
});

describe('members that share a thread', () => {
  it('handle all inputs one after the other, and can get their own threads back', () => {
    const bench = new Bench();
    const members = [1, 2, 3, 4, 5, 6];
    bench.simulation.crowd(members, 20);
    bench.wait(20_000);
    const isFrame = ({ member, input }: Step): boolean =>
      members.includes(member) && input.kind === 'frame';
    const crowded = bench.steps.filter(isFrame);
    assert.ok(crowded.length > 50, `${crowded.length} frames`);
    for (const [index, { atMs }] of crowded.entries()) {
      const before = crowded[index - 1];
      if (before !== undefined) assert.ok(atMs - before.atMs >= 20 - 1e-6);
    }
    bench.simulation.crowd(members, undefined);
    bench.wait(1000);
    bench.steps.length = 0;
    bench.wait(20_000);
    const free = bench.steps.filter(isFrame);
    const gaps = free.map(({ atMs }, index) => atMs - (free[index - 1]?.atMs ?? 0));
    assert.ok(
      gaps.some((gap) => gap < 20),
      'two at once, or nearly',
    );
  });

  it('handle all their queued inputs after a pause', () => {
    const bench = new Bench();
    bench.simulation.crowd([1, 2, 3, 4, 5, 6], 1);
    bench.simulation.pause(2, 10_000);
    bench.wait(9999);
    const waiting = bench.simulation.host(2).inbox.length;
    assert.ok(waiting > 3, `${waiting} tasks wait`);
    bench.wait(1000);
    assert.ok(bench.simulation.host(2).inbox.length <= 1);
  });
});

describe('a member with a backlog', () => {
  it('has only one wake in its queue, in order, however long the backlog lasts', () => {
    const bench = new Bench({ frameCostMs: 0.5 });
    bench.simulation.slowDown(2, 4000);
    bench.wait(120_000);
    const kinds = bench.of(2).map(({ input }) => input.kind);
    const wakes = kinds.filter((kind) => kind === 'wake').length;
    assert.ok(wakes > 0, 'time passes for it');
    assert.ok(wakes <= kinds.length / 2 + 1, `${wakes} of ${kinds.length}: never two in a row`);
  });
});

describe('a port', () => {
  /**
   * Makes all others lose their links to this member and look at its port. Returns the outcomes.
   */
  function lookAt(bench: Bench, target: number): Set<string> {
    const { address, nodeId } = bench.simulation.host(target).contact;
    for (const { engine, index } of bench.simulation.members) {
      if (index === target) continue;
      for (const { id, peer } of engine.links()) {
        if (peer.nodeId === nodeId) bench.simulation.cutLink(index, id);
      }
    }
    bench.wait(1000);
    const looks = new Set<string>();
    const answers = new Set<string>();
    for (const { effects, input, member } of bench.steps) {
      if (input.kind === 'link-closed' && looks.has(`${member} ${input.link}`)) {
        answers.add(input.cause);
      }
      for (const effect of effects) {
        // A probe begins with a look, and may come first.
        if (effect.kind !== 'dial' || effect.how === 'link' || effect.address !== address) continue;
        looks.add(`${member} ${effect.link}`);
      }
    }
    assert.ok(looks.size > 0);
    return answers;
  }

  it('accepts a look if a process runs there, even a paused one, without involving that process', () => {
    const bench = new Bench();
    bench.simulation.pause(2, 5000);
    assert.deepEqual(lookAt(bench, 2), new Set(['ended']));
    assert.deepEqual(bench.of(2), []);
  });

  it('refuses a look if the process is gone, and is silent if the machine has no power', () => {
    const [gone, dark] = [new Bench(), new Bench()];
    gone.simulation.kill(2, 'process');
    assert.deepEqual(lookAt(gone, 2), new Set(['refused']));
    dark.simulation.kill(2, 'machine');
    assert.deepEqual(lookAt(dark, 2), new Set());
  });

  it('accepts a connection for a paused process, which answers when it resumes', () => {
    const bench = new Bench();
    const { simulation } = bench;
    const endsMs = simulation.nowMs + 1000;
    for (const { index } of simulation.members) simulation.pause(index, 1000);
    const newcomer = simulation.join('node');
    bench.wait(1500);
    const kinds = bench.of(newcomer).filter(({ input }) => input.kind !== 'wake');
    assert.equal(kinds[0]?.input.kind, 'link-dialed');
    assert.ok(kinds[0].atMs >= endsMs);
    assert.ok(simulation.host(newcomer).engine.links().length > 0);
  });
});

describe('a link', () => {
  it('that a member aborts counts as ended for it, and as lost for the other end', () => {
    const bench = new Bench();
    bench.simulation.corruption = () => 'garbled';
    bench.wait(1000);
    bench.simulation.corruption = undefined;
    bench.wait(50);
    const closings = bench.closings();
    const brokenOff = closings.filter(({ reason }) => reason === 'malformed frame');
    assert.ok(brokenOff.length > 0 && closings.length > brokenOff.length);
    assert.ok(brokenOff.every(({ cause }) => cause === 'ended'));
    assert.ok(closings.some(({ cause }) => cause === 'lost'));
  });
});

describe('death', () => {
  it('of a process breaks its links at once, and its port refuses', () => {
    const bench = new Bench();
    const links = bench.simulation.members[2]?.engine.links().length ?? 0;
    bench.simulation.kill(2);
    bench.wait(50);
    assert.equal(bench.closings().filter(({ cause }) => cause === 'lost').length, links);
    bench.wait(5000);
    assert.ok(bench.closings().some(({ cause }) => cause === 'refused'));
    assert.deepEqual(bench.of(2), []);
  });

  it('of a machine is silent, until it restarts and resets its old links', () => {
    const bench = new Bench();
    const links = bench.simulation.members[2]?.engine.links().length ?? 0;
    bench.simulation.kill(2, 'machine');
    bench.wait(2000);
    assert.deepEqual(bench.closings(), []);
    bench.simulation.restart(2);
    bench.wait(10_000);
    const lost = bench.closings().filter(({ cause }) => cause === 'lost');
    assert.ok(lost.length > 0 && lost.length <= links, `${lost.length} of ${links}`);
    const [, , back] = bench.simulation.members;
    assert.equal(back?.contact.generation, 2);
    assert.ok(back.engine.links().length >= 4);
  });

  it('by a graceful shutdown ends the links properly', () => {
    const bench = new Bench();
    bench.simulation.leave(2);
    bench.wait(bench.simulation.host(2).engine.lingerMs + 1);
    const [first] = bench.closings();
    assert.equal(first?.cause, 'ended');
    bench.wait(50);
    assert.ok(bench.closings().every(({ cause }) => cause !== 'lost'));
    assert.ok(bench.simulation.host(2).hasLeft);
  });
});

describe('a timer', () => {
  it('fires no sooner than a real one would', () => {
    const bench = new Bench();
    bench.wait(10_000);
    for (const { index } of bench.simulation.members) {
      const wakes = bench.of(index).filter(({ input }) => input.kind === 'wake');
      for (const [turn, { atMs }] of wakes.entries()) {
        const before = wakes[turn - 1];
        if (before !== undefined) assert.ok(atMs - before.atMs >= 1 - 1e-6);
      }
    }
  });
});
