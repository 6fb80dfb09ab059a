/** The running count of wrong beliefs must equal a full recount. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import {
  memberState,
  parseAddress,
  parseNodeId,
  type Contact,
  type Effect,
  type MemberView,
  type NodeId,
} from '@herald/core';
import type { Engine } from '@herald/core/engine';
import { fc } from '@herald/testbed/properties';

import { Agreement } from './agreement.ts';
import { BrokenPromise } from './broken-promise.ts';

type Belief = 'reachable' | 'unreachable' | 'left' | undefined;

interface Actor {
  index: number;
  contact: Contact;
  engine: Engine;
  alive: boolean;
  pausedUntilMs: number;
  disturbedAtMs: number;
  /** This member's view of each other member, by index. */
  beliefs: Map<number, MemberView>;
}

function contactOf(index: number, generation: number): Contact {
  const nodeId = parseNodeId(`node-${index}`);
  return { nodeId, generation, address: parseAddress(`${nodeId}:7400`), role: 'node' };
}

function viewOf(
  index: number,
  generation: number,
  belief: Belief,
  version = 1,
): MemberView | undefined {
  if (belief === undefined) return undefined;
  const state = memberState({
    contact: contactOf(index, generation),
    version,
    status: belief === 'left' ? 'left' : 'up',
    facts: { zone: '', build: '', metadata: {} },
  });
  const reachability = belief === 'reachable' ? 'reachable' : 'unreachable';
  const beside = { incarnation: 0, suspected: false, unreachableSinceMs: undefined };
  return { state, ...beside, reachability, linked: false, self: false };
}

/** Three members under a checker whose virtual time a test sets. */
class Company {
  readonly surroundings = { nowMs: 0, network: { isWhole: true } };
  readonly agreement = new Agreement(this.surroundings);
  readonly actors: Actor[] = [];

  constructor() {
    for (let index = 0; index < 3; index++) {
      const beliefs = new Map<number, MemberView>();
      const actor: Actor = {
        index,
        contact: contactOf(index, 1),
        // The checker uses only these parts of an engine.
        engine: {
          self: contactOf(index, 1),
          member: (nodeId: NodeId) =>
            [...beliefs.values()].find(({ state }) => state.contact.nodeId === nodeId),
        } as unknown as Engine,
        alive: true,
        pausedUntilMs: 0,
        disturbedAtMs: -Infinity,
        beliefs,
      };
      this.actors.push(actor);
      this.agreement.started(actor);
    }
  }

  actor(index: number): Actor {
    const actor = this.actors[index];
    assert.ok(actor !== undefined);
    return actor;
  }

  end(index: number): void {
    const actor = this.actor(index);
    if (!actor.alive) return;
    actor.alive = false;
    actor.beliefs.clear();
    this.agreement.ended(actor);
  }

  start(index: number): void {
    const actor = this.actor(index);
    if (actor.alive) return;
    actor.alive = true;
    this.#claim(actor);
    this.agreement.started(actor);
  }

  /** The member claims a later generation without having died, and no other member knows yet. */
  outbid(index: number): void {
    const actor = this.actor(index);
    if (!actor.alive) return;
    this.#claim(actor);
    this.agreement.stepped(actor, { kind: 'wake' }, []);
  }

  #claim(actor: Actor): void {
    actor.contact = contactOf(actor.index, actor.contact.generation + 1);
    Object.assign(actor.engine, { self: actor.contact });
  }

  believe(observer: number, subject: number, view: MemberView | undefined): void {
    const actor = this.actor(observer);
    if (!actor.alive || observer === subject) return;
    const previous = actor.beliefs.get(subject);
    if (view === undefined) actor.beliefs.delete(subject);
    else actor.beliefs.set(subject, view);
    if (view === undefined && previous === undefined) return;
    const effect: Effect = { kind: 'member-changed', view, previous };
    this.agreement.stepped(actor, { kind: 'wake' }, [effect]);
  }

  countWrong(): number {
    let wrong = 0;
    for (const observer of this.actors) {
      for (const subject of this.actors) {
        if (!observer.alive || observer === subject) continue;
        const view = observer.beliefs.get(subject.index);
        const listed = view?.reachability === 'reachable';
        const present = view?.state.contact.generation === subject.contact.generation;
        if (subject.alive ? !(listed && present) : listed) wrong++;
      }
    }
    return wrong;
  }
}

const arbitraryMember = fc.nat({ max: 2 });
const arbitraryStep = fc.oneof(
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constantFrom('end', 'start', 'outbid'),
      index: arbitraryMember,
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('believe'),
      index: arbitraryMember,
      subject: arbitraryMember,
      // 0 is the previous generation, and 1 the current one.
      life: fc.nat({ max: 1 }),
      belief: fc.constantFrom<Belief>('reachable', 'reachable', 'unreachable', 'left', undefined),
    }),
  },
);

describe('agreement', () => {
  it('keeps running counts of wrong beliefs and of listings that equal a full recount', async () => {
    await fc.assert(
      fc.property(fc.array(arbitraryStep, { size: 'medium' }), (steps) => {
        const company = new Company();
        for (const step of steps) {
          if ('subject' in step) {
            const { generation } = company.actor(step.subject).contact;
            const before = company.actor(step.index).beliefs.get(step.subject)?.state;
            const known = before?.contact.generation ?? 1;
            const seen = Math.max(generation - 1 + step.life, known, 1);
            const hasLeft =
              before?.status === 'left' && seen === known && step.belief !== undefined;
            const belief = hasLeft ? 'left' : step.belief;
            company.believe(step.index, step.subject, viewOf(step.subject, seen, belief));
          } else if (step.kind === 'end') company.end(step.index);
          else if (step.kind === 'start') company.start(step.index);
          else company.outbid(step.index);
          assert.equal(company.agreement.wrong, company.countWrong());
        }
        company.agreement.checkAgainstTables();
      }),
    );
  });

  it('knows how many members list a member, and when the last one stopped', () => {
    const company = new Company();
    company.believe(0, 1, viewOf(1, 1, 'reachable'));
    company.believe(2, 1, viewOf(1, 1, 'reachable'));
    company.end(1);
    company.surroundings.nowMs = 500;
    company.believe(0, 1, viewOf(1, 1, 'unreachable'));
    assert.equal(company.agreement.listing(1), 1);
    company.surroundings.nowMs = 800;
    company.believe(2, 1, viewOf(1, 1, 'unreachable'));
    assert.equal(company.agreement.listing(1), 0);
    assert.equal(company.agreement.unlistedAtMs(1), 800);
  });

  it('P2: notices a member that goes back to an older state', () => {
    const company = new Company();
    company.believe(0, 1, viewOf(1, 1, 'reachable', 5));
    assert.throws(
      () => company.believe(0, 1, viewOf(1, 1, 'reachable', 4)),
      (error) => error instanceof BrokenPromise && error.code === 'P2',
    );
  });

  it('notices a member whose table differs from what it reported', () => {
    const company = new Company();
    company.believe(0, 1, viewOf(1, 1, 'reachable'));
    company.actor(0).beliefs.delete(1);
    assert.throws(() => company.agreement.checkAgainstTables(), /did not report/);
  });

  it('counts each time that a healthy member is declared unreachable', () => {
    const company = new Company();
    const declare = (): void => {
      company.believe(0, 1, viewOf(1, 1, 'unreachable'));
      company.believe(2, 1, viewOf(1, 1, 'unreachable'));
    };
    declare();
    assert.equal(company.agreement.falseSuspicions, 1, 'two who say so are one declaration');
    company.surroundings.nowMs = 100_000;
    declare();
    assert.equal(company.agreement.falseSuspicions, 2);
  });

  it('does not count a late verdict on a justified suspicion, but counts a new suspicion', () => {
    const company = new Company();
    company.actor(1).disturbedAtMs = 0;
    company.believe(0, 1, viewOf(1, 1, 'unreachable'));
    company.surroundings.nowMs = 100_000;
    company.believe(2, 1, viewOf(1, 1, 'unreachable'));
    assert.equal(company.agreement.falseSuspicions, 0);
    company.believe(2, 1, viewOf(1, 1, 'unreachable', 2));
    assert.equal(company.agreement.falseSuspicions, 1);
  });

  it('does not count a member that was recently dead, cut off or paused for long', () => {
    const company = new Company();
    let version = 1;
    const declare = (): void => company.believe(0, 1, viewOf(1, 1, 'unreachable', version++));
    company.actor(1).disturbedAtMs = 0;
    company.surroundings.nowMs = 20_000;
    declare();
    company.actor(1).disturbedAtMs = -Infinity;
    company.surroundings.network.isWhole = false;
    declare();
    company.surroundings.network.isWhole = true;
    company.end(1);
    declare();
    assert.equal(company.agreement.falseSuspicions, 0);
  });
});
