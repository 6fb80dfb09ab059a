/** Scenarios about the ways in which the leader changes, other than a step-down. */
import { defaultTuning } from '@herald/core';
import { BrokenPromise } from '../checks/broken-promise.ts';
import { electors, leaderLosses } from '../stage.ts';
import { duration } from '../wording.ts';
import type { Scenario } from './scenario.ts';

const recoversWithinMs = 20_000;

/** Long enough for a few renewals, which prune the links of a member that has returned. */
const treeSettlesMs = 4000;

export const leaderDies: Scenario = {
  summary: 'the leader crashes with and without a last will, exits, and loses power',
  play: (stage) => {
    for (const how of leaderLosses) {
      const { leader = 0 } = stage.etcd;
      const times = [...stage.loseLeader(how).afterMs.values()];
      const { missing } = stage.spread;
      if (missing > 0)
        throw new BrokenPromise('P3', `${how}: the change missed ${missing} members`);
      const lastMs = Math.max(...times);
      const late = times.filter((ms) => ms >= defaultTuning.lazyDelayMs).length;
      stage.figures.spreadMs = Math.max(stage.figures.spreadMs ?? 0, lastMs);
      stage.log(
        `${how}: all know the successor after ${duration(lastMs)}; ${late} waited for a lazy push`,
      );
      stage.recover(recoversWithinMs);
      stage.simulation.restart(leader);
      stage.recover(recoversWithinMs);
      stage.wait(treeSettlesMs);
    }
  },
};

export const vouching: Scenario = {
  summary: 'the standbys vouch for each new leader, so three electors publish a change at once',
  play: (stage) => {
    electors.forEach(() => stage.change({ isVouched: true }));
  },
};
