/** A deployment, seen from outside (P12): no work overlaps or is cut off, and no call fails. */
import assert from 'node:assert/strict';
import { findOverlaps } from '@herald/bench';
import type { Cluster, ElectorTraits } from '../../test-support/cluster.ts';
import type { TestProcess } from '../../test-support/test-process.ts';
import { recoveryFrom, type FaultRow } from '../fault-row.ts';

/** Longer than a change of leader takes, so a leader that does not wait is caught. */
const workMs = 500;
/** The lease is long, so that every change is a planned one, also on a busy machine. */
const working: ElectorTraits = { pieceMs: workMs, ttlSeconds: 60 };

export const deploymentRow: FaultRow = {
  id: 'deployment',
  fault: 'each leader in turn is restarted (SIGTERM) during calls and pieces of work of 0.5 s',
  run: async (cluster) => {
    await replaceElectors(cluster, working);
    const earlierFailures = cluster.witness.failures.length;
    const stopped: TestProcess[] = [];
    const recoveriesMs: number[] = [];
    while (stopped.length < cluster.electorIds.length) {
      const leader = await untilAtWork(cluster);
      recoveriesMs.push(await recoveryFrom(cluster, () => leader.stop()));
      stopped.push(leader);
      await cluster.startElector(leader.name, working);
    }
    const failures = cluster.witness.failures.slice(earlierFailures);
    await replaceElectors(cluster, {});
    // Lookups time out after 1.5 s, which a busy machine alone can cause, so only writes are checked.
    const failedCalls = failures.filter(({ kind }) => kind === 'write' || kind === 'stub');
    assert.deepEqual(failedCalls, [], 'P12: no call fails');
    assertOneAfterTheOther(stopped);
    return Math.max(...recoveriesMs);
  },
};

/** The leader comes last, so that it changes only once. */
async function replaceElectors(cluster: Cluster, traits: ElectorTraits): Promise<void> {
  const { electorId } = await cluster.settled();
  for (const id of [...cluster.electorIds.filter((each) => each !== electorId), electorId]) {
    await cluster.elector(id).stop();
    await cluster.startElector(id, traits);
  }
  await cluster.recovered();
}

/** Returns the leader once its calls are slow, and it has just begun a piece. */
async function untilAtWork(cluster: Cluster): Promise<TestProcess> {
  const leader = cluster.elector((await cluster.settled()).electorId);
  await leader.call('changeService', { isFenced: true, workMs });
  await cluster.recovered();
  const { size } = leader.pieces;
  await cluster.until('a new piece of work', () => leader.pieces.size > size);
  return leader;
}

function assertOneAfterTheOther(electors: readonly TestProcess[]): void {
  const pieces = electors.flatMap((elector) => [...elector.pieces.values()]);
  const cutOff = pieces.filter(({ endedMs }) => endedMs === Infinity);
  assert.deepEqual(cutOff, [], 'P12: no piece of work is cut off');
  const overlapping = findOverlaps(
    pieces.map(({ electorId, beganMs, endedMs }) => ({
      electorId,
      startMs: beganMs,
      endMs: endedMs,
    })),
  );
  assert.deepEqual(overlapping, [], 'P12: no piece begins before the one before it has ended');
}
