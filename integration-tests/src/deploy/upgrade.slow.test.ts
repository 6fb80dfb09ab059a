/** Fleets of this build and the last release. One fleet is upgraded and rolled back, and two stay mixed. */
import assert from 'node:assert/strict';
import { after, before, describe, it, type TestContext } from 'node:test';
import { temporaryFolder, type TemporaryFolder } from '@herald/testbed';
import { buildCommit, hasCommit, ownBuild, type Build } from './earlier-build.ts';
import { rollMixedFleet } from './mixed-fleet.ts';
import { newestRelease } from './releases.ts';
import { upgradeWhileCalled } from './rolling-upgrade.ts';

const { commit, version } = newestRelease;
const skip = !(await hasCommit(commit)) && `NOT RUN, without commit ${commit}`;

describe(`this build and ${version} (${commit})`, { skip, concurrency: 2 }, () => {
  let folder: TemporaryFolder;
  let previous: Build;

  before(async () => {
    folder = await temporaryFolder('herald-build');
    previous = await buildCommit(commit, folder.path);
  });

  after(async () => {
    await folder[Symbol.asyncDispose]();
  });

  const sayTo =
    (t: TestContext) =>
    (line: string): void => {
      t.diagnostic(line);
    };

  it('P1, P2, P5: no call fails during a rolling upgrade, and no caller gets a wrong leader', async (t) => {
    const { broken } = await upgradeWhileCalled(previous, ownBuild, sayTo(t));
    assert.deepEqual(broken, []);
  });

  for (const origin of ['plain text', 'never founded'] as const) {
    it(`P1, P2: a mixed fleet has one leader at a time, even with keys that have no lease (${origin})`, async (t) => {
      const { broken } = await rollMixedFleet(origin, previous, ownBuild, sayTo(t));
      assert.deepEqual(broken, []);
    });
  }
});
