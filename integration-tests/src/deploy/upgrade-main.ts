/**
 * `npm run upgrade -- --from COMMIT`: builds that commit, and upgrades a cluster of it to this build and back under
 * load. Exits with 1 if a call failed or a caller got a wrong leader.
 */
import { readFlags, temporaryFolder } from '@herald/testbed';
import { buildCommit, ownBuild } from './earlier-build.ts';
import { newestRelease } from './releases.ts';
import { upgradeWhileCalled } from './rolling-upgrade.ts';

const usage = 'npm run upgrade -- [--from COMMIT]';
const { values } = readFlags(usage, {
  options: { from: { type: 'string', default: newestRelease.commit } },
});
await using folder = await temporaryFolder('herald-build');
console.log(`building ${values.from}, which takes minutes`);
const before = await buildCommit(values.from, folder.path);
const { broken, calls, leaderships } = await upgradeWhileCalled(before, ownBuild, console.log);
console.log(`${calls} calls, ${leaderships.length} leaderships, ${broken.length} broken promises`);
for (const each of broken) console.log(`  ${each}`);
if (broken.length > 0) process.exitCode = 1;
