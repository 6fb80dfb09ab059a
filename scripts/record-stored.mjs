/**
 * `node scripts/record-stored.mjs COMMIT` uses a released build once, and writes what it has stored to
 * `integration-tests/stored/`, for `stored.test.mjs`. Private keys are left out.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  eventually,
  runProgram,
  startEtcd,
  startProgram,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { buildCommit, programOf } from '../integration-tests/src/deploy/earlier-build.ts';

const [commit] = process.argv.slice(2);
const folders = [await temporaryFolder('herald-build'), await temporaryFolder('herald-stored')];
const herald = [process.execPath, programOf(await buildCommit(commit, folders[0].path))];
const cwd = folders[1].path;
const etcd = await startEtcd();
const env = { PATH: process.env.PATH, HERALD_CONFIG: join(cwd, 'cluster.env') };
const addresses = (await takeFreePorts(4)).map((port) => `127.0.0.1:${port}`);

async function run(line) {
  const { exit, stderr } = await runProgram([...herald, ...line.split(' ')], { cwd, env });
  assert.equal(exit, 0, `herald ${line}: ${stderr}`);
}

async function untilStored(key, text) {
  const has = async () =>
    (await etcd.keys(`herald/prod/${key}`)).some(({ value }) => value.includes(text));
  await eventually(`${key} to have ${text}`, has, { timeoutMs: 300_000 });
}

function start(line, id, listen, ...more) {
  const own = `--id ${id} --listen ${listen} --join ${addresses[0]} --etcd ${etcd.endpoint}`;
  const words = `${line} ${own} --keys keys/elector --state state`.split(' ');
  return startProgram([...herald, ...words, ...more], { cwd, env });
}

await run('certs --cluster prod');
await run(`init --keys keys/elector --etcd ${etcd.endpoint}`);
const payments = '--election payments=10.0.0.1:8080 --metadata zone=a --priority 2 --ttl 5s';
const programs = [start(`elector ${payments} --check off`, 'one', addresses[0])];
await untilStored('payments/', '"one"');
await run(`use --join ${addresses[0]} --keys keys/operator`);
await run('step-down --election payments --reason upgrade');
const job = ['--schedule', '* * * * *', '--', 'true'];
programs.push(start('run --election nightly', 'two', addresses[1], ...job));
await untilStored('.jobs/nightly', '"ok"');
await run('runs nightly --now');
await untilStored('.jobs/.orders/', '"ok"');
await run('runs nightly --hold');

// Its first run outlasts two due times, so the next one records that one was skipped.
const slowJob = ['sh', '-c', 'test -e ran || { touch ran; sleep 125; }; exit 3'];
programs.push(
  start('run --election report', 'three', addresses[2], ...job.slice(0, -1), ...slowJob),
);
const check = ['--check-command', 'test ! -e broken'];
const crashing = start('elector --election audit --last-will', 'four', addresses[3], ...check);
await untilStored('.history/audit', '"four"');
writeFileSync(join(cwd, 'broken'), '');
await untilStored('.history/audit', 'failed-check');
rmSync(join(cwd, 'broken'));
await untilStored('.history/audit', '"former"');
process.kill(crashing.pid, 'SIGKILL');
await untilStored('.history/audit', 'crashed');
await untilStored('.jobs/report', '"skipped"');
await run('pause two');

const stored = (await etcd.keys('herald/')).map(({ key, value }) => [key, value]);
for (const each of programs) await each.stop();
const files = readdirSync(cwd, { recursive: true })
  .filter(
    (path) => /^(state|keys\/elector)\/|^cluster/.test(path) && statSync(join(cwd, path)).isFile(),
  )
  .map((path) => [path, path.endsWith('.key') ? '' : readFileSync(join(cwd, path), 'utf8')]);
const sample = { etcd: Object.fromEntries(stored), files: Object.fromEntries(files.sort()) };
const text = JSON.stringify(sample, undefined, 2).replaceAll(cwd, '/srv/payments');
writeFileSync(`integration-tests/stored/${commit}.json`, `${text}\n`);
for (const each of [etcd, ...folders]) await each[Symbol.asyncDispose]();
