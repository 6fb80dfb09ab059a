/**
 * `npm run day`: installs the packed packages, and runs ordinary days with them. Exits with 1 if a day fails.
 *
 * Three replicas of a service run with keys, the default lease and an etcd of three members, each in a network
 * namespace of its own. Long-lived clients POST to the leader with `client.fetch`, `withLeader` and a gRPC stub, some
 * rarely or in bursts. The seed draws a setting, the events and, for half of the days, one slow party (`plan.ts`). It
 * does not fix the timing. A quarter of the days run in the production setting (`../production/`), with crontabs.
 * `--build COMMIT` tests a released build.
 *
 * A day fails if a POST fails, runs twice or outlasts 10 s, if work is cut or overlaps that of another leadership, or
 * if a leadership ends although its replica is neither stopped nor asked to step down, or if a crontab fails, or
 * misses or repeats a run, or if a verdict of `herald status` is wrong (`../observer/`). Days with a busy service need
 * processor time to spare, because leases of 3 s are lost on an overloaded machine. So does a blue/green deployment
 * with slow callers and without nodes: it lies outside the conditions of docs/HANDOVER.md, and can lose a POST. Members
 * of etcd restart without the pause that docs/ETCD.md advises, unless the service is busy and has a password.
 */
import { spawnSync } from 'node:child_process';
import { putEtcdOnPath, readFlags, temporaryFolder } from '@herald/testbed';
import { hasCommit } from '../deploy/earlier-build.ts';
import { describeSetting, describeSlowParty, drawDay } from './plan.ts';
import { installProject, runDay } from './project.ts';

const usage = `npm run day -- [--seed N] [--seeds COUNT] [--parallel COUNT] [--build COMMIT]

  --seed      the first seed, which draws a setting and a series of events; default: 1
  --seeds     how many days to run, with consecutive seeds; default: 1
  --parallel  how many days run side by side; default: 1
  --build     a commit to build and use instead of this clone`;
const one = { type: 'string', default: '1' } as const;
const { values } = readFlags(usage, {
  options: { seed: one, seeds: one, parallel: one, build: { type: 'string' } },
});

function refuse(problem: string): never {
  console.error(`day: ${problem}`);
  process.exit(1);
}

function wholeNumber(flag: 'seed' | 'seeds' | 'parallel', min: number): number {
  const text = values[flag];
  if (/^\d{1,9}$/.test(text) && Number(text) >= min) return Number(text);
  refuse(`--${flag} must be a whole number from ${min} to 999999999, not "${text}"`);
}

const [firstSeed, count] = [wholeNumber('seed', 0), wholeNumber('seeds', 1)];
const parallel = Math.min(count, wholeNumber('parallel', 1));
const { build } = values;
if (build !== undefined && !(await hasCommit(build))) refuse(`this clone has no commit "${build}"`);
for (const tool of ['unshare', 'ip', 'nft', 'python3', 'faketime']) {
  if (spawnSync(tool, ['-V']).error)
    refuse(`a day needs Linux with "${tool}" on the PATH; see .ci/install-tools`);
}

console.log(`Packing and installing ${build ?? 'this build'}`);
await putEtcdOnPath();
await using project = await temporaryFolder('herald-day');
await installProject(project.path, build);

const failed: number[] = [];
let nextSeed = firstSeed;

async function runRemainingDays(): Promise<void> {
  while (nextSeed < firstSeed + count) {
    const seed = nextSeed++;
    const plan = drawDay(seed);
    // Days that run side by side are printed when they end, so that their lines do not mix.
    const held: string[] = [];
    const say = parallel === 1 ? console.log : (line: string) => held.push(line);
    say(
      `\nSeed ${seed}: ${describeSetting(plan.setting)}; ${describeSlowParty(plan.setting.slowParty)}`,
    );
    if (!(await runDay(project.path, plan, say))) failed.push(seed);
    for (const line of held) console.log(line);
  }
}

await Promise.all(Array.from({ length: parallel }, runRemainingDays));
console.log(`\n${count - failed.length} of ${count} ${count === 1 ? 'day' : 'days'} passed.`);
for (const seed of failed.toSorted((a, b) => a - b)) {
  console.log(
    `Failed: npm run day -- --seed ${seed}${build === undefined ? '' : ` --build ${build}`}`,
  );
  process.exitCode = 1;
}
