/**
 * Each check must notice its fault, in a cluster that really has it. If the fault is the engine's,
 * a test only provokes it, and `npm run mutate` breaks the engine to show that the check fails.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import {
  memberState,
  parseNodeId,
  type HeldRecord,
  type MemberState,
  type MembersFrame,
} from '@herald/core';
import type { Engine } from '@herald/core/engine';

import { lies, spreadLie } from '../lies.ts';
import { TestStage } from '../test-support/test-stage.ts';
import type { SimulatedMember } from '../observer.ts';
import { simulatedRecord } from '../records.ts';
import { BoundsCheck } from './bounds-check.ts';
import { BrokenPromise, type PromiseCode } from './broken-promise.ts';
import { HeldRecordsCheck } from './held-records-check.ts';
import { MemberStatesCheck } from './member-states-check.ts';

const small = { nodes: 10, seed: 1, startOverMs: 500, formed: true };

/** For tests that do not let time pass. */
const quiet = new TestStage(small).start();

function breaks(code: PromiseCode): (error: unknown) => boolean {
  return (error) => error instanceof BrokenPromise && error.code === code;
}

describe('the check of records', () => {
  it('notices a record that no elector sealed', () => {
    assert.throws(() => {
      quiet.simulation.publish(0, simulatedRecord(99));
    }, breaks('INVENTED'));
  });

  it('notices a record that an elector sealed with other bytes', () => {
    quiet.etcd.change(1);
    const forged = simulatedRecord(1, { issuer: 'elector-1', leader: 'service-9' });
    assert.throws(() => {
      quiet.simulation.publish(2, forged);
    }, breaks('INVENTED'));
  });

  it('P2: notices a member that goes back, but not one that restarts', () => {
    const check = new HeldRecordsCheck(quiet.simulation, quiet.etcd);
    let epoch = 5;
    const engine = {
      held: (): Pick<HeldRecord, 'sealed'> => ({ sealed: simulatedRecord(epoch) }),
    } as unknown as Engine;
    const [other] = quiet.simulation.members;
    assert.ok(other !== undefined);
    const member: SimulatedMember = { ...other, contact: other.contact, index: 7, engine };
    check.started(member);
    check.stepped(member, { kind: 'wake' }, []);
    epoch = 4;
    assert.throws(() => {
      check.stepped(member, { kind: 'wake' }, []);
    }, breaks('P2'));
    check.started(member);
    check.stepped(member, { kind: 'wake' }, []);
  });

  it('P4: passes a member that counts its pause towards the age of queued records', () => {
    const cluster = new TestStage(small).settle();
    const paused = 7;
    // Its links stay up, and one renewal per second queues in its sockets.
    cluster.simulation.pause(paused, 4000);
    for (let renewals = 0; renewals < 6; renewals++) cluster.renew(0);
    assert.deepEqual(cluster.behind(), []);
  });
});

describe('the check of bounds', () => {
  it('notices more links than are allowed', () => {
    const stage = new TestStage(small);
    stage.simulation.observers.push(new BoundsCheck({ fanout: 4, inboundLinks: 1 }));
    assert.throws(() => stage.start(), breaks('BOUND'));
  });
});

describe('the check of member states', () => {
  const [liar, victim] = [3, 4];

  it('notices a state that its member never announced, unless members lie', () => {
    const { simulation } = quiet;
    const teller = simulation.host(liar);
    const said = teller.engine.member(teller.contact.nodeId)?.state;
    assert.ok(said !== undefined);
    const contact = { ...said.contact, nodeId: parseNodeId('nobody') };
    const frameOf = (state: MemberState): MembersFrame => {
      const carried = { state, incarnation: 0, suspected: false, unreachableForMs: 0 };
      const none = { liveness: [], wants: [], buckets: [], more: false };
      return { kind: 'members', states: [carried], ...none };
    };
    const world = { nowMs: 0, isLying: false };
    const check = new MemberStatesCheck(world);
    check.sent(teller, frameOf(said));
    check.sent(simulation.host(victim), frameOf(said));
    const invented = frameOf(memberState({ ...said, contact }));
    assert.throws(() => {
      check.sent(teller, invented);
    }, breaks('INVENTED'));
    world.isLying = true;
    check.sent(teller, invented);
  });

  it('P2: passes members that reject an older state of another one', () => {
    const cluster = new TestStage(small).start();
    const { simulation } = cluster;
    const before = simulation.host(liar).engine.member(simulation.host(victim).contact.nodeId);
    assert.ok(before !== undefined);
    simulation.kill(victim);
    simulation.restart(victim);
    cluster.wait(5000);
    spreadLie(simulation, liar, () => before, [victim]);
    cluster.wait(1000);
  });

  it('passes a member that refutes a suspicion', () => {
    const cluster = new TestStage(small).start();
    spreadLie(cluster.simulation, liar, lies['that it is suspected'], [victim]);
    cluster.wait(5000);
  });

  it('passes a member that ignores the suspicion of another one, whose state has the same hash', () => {
    const cluster = new TestStage(small).start();
    const { simulation } = cluster;
    const [dying, living] = ['a-85519', 'b-19649'].map((name, index) => {
      simulation.kill(5 + index);
      simulation.restart(5 + index, parseNodeId(name));
      return simulation.host(5 + index);
    });
    cluster.wait(5000);
    assert.ok(dying !== undefined && living !== undefined);
    const seen = ({ contact }: SimulatedMember) => living.engine.member(contact.nodeId);
    assert.equal(seen(dying)?.state.hash, seen(living)?.state.hash);
    simulation.kill(dying.index);
    cluster.wait(5000);
    assert.deepEqual([seen(dying)?.suspected, seen(living)?.incarnation], [true, 0]);
  });
});
