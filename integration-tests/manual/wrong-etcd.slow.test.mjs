/**
 * Gives one replica of a guide a wrong etcd or prefix, and follows TROUBLE.md. The samples run as in the guides' trial
 * on one machine, with `127.0.0.` for `10.0.0.`. Only the addresses of etcd and PostgreSQL are the test's own.
 */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import {
  eventually,
  heraldProgram,
  ownNetwork,
  runProgram,
  runUntil,
  startEtcd,
  startProgram,
  temporaryFolder,
} from '@herald/testbed';
import { linesOf, readDocument } from '../../scripts/documents.mjs';
import { findPostgres, postgresAdvice, withPostgres } from '../src/payments/postgres.ts';

ownNetwork();

const local = (text) => text.replaceAll('10.0.0.', '127.0.0.');

/** The first block of a page with this use that contains these words. */
function sample(page, use, words) {
  const { blocks } = readDocument(`docs/${page}.md`);
  return local(blocks.find((each) => each.use === use && each.text.includes(words)).text);
}

/** A folder with keys and `herald`, and two etcds with different cluster ids. */
async function openSite(t) {
  const folder = await temporaryFolder('herald-wrong-etcd');
  const [ours, theirs] = await Promise.all([startEtcd(), startEtcd()]);
  const owned = [folder, ours, theirs];
  t.after(async () => {
    for (const each of owned.reverse()) await each[Symbol.asyncDispose]();
  });
  const cwd = folder.path;
  const launcher = `#!/bin/sh\nexec node '${heraldProgram()}' "$@"\n`;
  writeFileSync(join(cwd, 'herald'), launcher, { mode: 0o755 });
  const options = { cwd, env: { PATH: `${cwd}:${process.env.PATH}`, HOME: cwd, TMPDIR: cwd } };
  const run = (script) => runProgram(['bash', '-ec', script], options);
  const site = {
    ...{ cwd, ours, theirs, run },
    start: (line, before = '') => {
      owned.push(
        startProgram(['bash', '-c', `${before}\nexec env ${line}`], { ...options, name: line }),
      );
      return owned.at(-1);
    },
    succeed: async (script) => {
      const { exit, stderr, stdout } = await run(script);
      assert.equal(exit, 0, stdout + stderr);
      return stdout;
    },
    found: (etcd) => site.succeed(`herald init --keys keys/elector --etcd ${etcd.endpoint}`),
    untilStatus: (addresses, pattern) =>
      runUntil(
        String(pattern),
        () => run(`herald status --keys keys/operator --timeout 20s --join ${addresses}`),
        ({ stdout }) => pattern.test(stdout),
      ),
  };
  await site.succeed('herald certs --cluster prod');
  await site.found(ours);
  return site;
}

const hasLogged = (program, words) => (program.stdout + program.stderr).includes(words);

function untilLogged(program, ...phrases) {
  return eventually(`${program.name} to log ${phrases.join(' or ')}`, () => {
    assert.ok(program.isRunning, program.stdout + program.stderr);
    return phrases.some((words) => hasLogged(program, words));
  });
}

const [leads, refuses] = ['leadership started', 'etcd lost its history'];

/** Starts the third replica with a wrong etcd, with each further mistaken variable, and then as printed. */
async function tryMistakes(site, { variables, lines, address, mistakes = [] }) {
  const start = (line) =>
    site.start(
      line,
      `${variables}\nexport HERALD_LOG_LEVEL=info HERALD_ETCD=${site.ours.endpoint}`,
    );
  const leader = start(lines[0]);
  await untilLogged(leader, leads);
  const standby = start(lines[1]);
  for (const mistake of [`HERALD_ETCD=${site.theirs.endpoint}`, ...mistakes]) {
    const line = `${mistake} ${lines[2]}`;
    const stray = start(line);
    await untilLogged(stray, refuses, 'the cluster is not initialised', leads);
    assert.ok(!hasLogged(stray, leads), `${line} has led`);
    await site.untilStatus(address, /leads \w+, while etcd is refused by [^\s,]+(:|$)/m);
    await stray.stop();
  }
  start(lines[2]);
  await site.untilStatus(address, /3 members: 3 live[^]*All is well/);
  for (const each of [leader, standby]) assert.ok(!hasLogged(each, refuses), each.name);
}

test('RUN.md: a replica with an unused prefix or an empty etcd stops no other', async (t) => {
  const site = await openSite(t);
  await site.succeed(sample('RUN', 'run', 'echo hello'));
  writeFileSync(join(site.cwd, 'replica.sh'), sample('RUN', 'file', 'exec herald run'));
  await tryMistakes(site, {
    variables: sample('RUN', 'env', 'HERALD_ETCD'),
    lines: linesOf(sample('RUN', 'start', 'replica.sh')),
    address: '127.0.0.1:7400',
    mistakes: ['HERALD_PREFIX=other'],
  });
});

test('NODE-SERVICE.md: a replica with an empty etcd stops no other', async (t) => {
  const postgres = findPostgres();
  assert.ok(postgres, `PostgreSQL is missing: ${postgresAdvice}`);
  const site = await openSite(t);
  for (const name of ['src', 'package.json', 'schema.sql']) {
    cpSync(join('examples/payments', name), join(site.cwd, name), { recursive: true });
  }
  symlinkSync(resolve('node_modules'), join(site.cwd, 'node_modules'));
  await withPostgres(postgres, async (url) => {
    const variables = `${sample('NODE-SERVICE', 'env', 'HERALD_ETCD')}export DATABASE_URL=${url}\n`;
    await site.succeed(variables + sample('NODE-SERVICE', 'run', 'ON_ERROR_STOP=1 --file'));
    await tryMistakes(site, {
      variables,
      lines: linesOf(sample('NODE-SERVICE', 'start', 'src/main.ts')),
      address: '127.0.0.11:7400',
    });
  });
});

function startElector(site, number, etcd, more = '--keys keys/elector') {
  const own = `--id app-${number} --listen 127.0.0.${number}:7400 --state state-${number}`;
  return site.start(
    `herald elector --election app --check off ${own} --etcd ${etcd.endpoint} ${more}`,
  );
}

test('TROUBLE.md: two installations that have merged are separated', async (t) => {
  const page = readFileSync('docs/TROUBLE.md', 'utf8');
  const [section] = /^### Separate two installations$.*?^## /ms.exec(page);
  const blocks = Array.from(section.matchAll(/```sh\n(.*?)```/gs), ([, text]) => local(text));
  const [raise, makeKeys, foundStaging, check, ...unknown] = blocks;
  assert.deepEqual(unknown, []);

  const site = await openSite(t);
  await site.found(site.theirs);
  // The side with the lower revision refuses.
  await site.theirs.advance(50);
  const startStaging = (keys) =>
    [31, 32].map((each) => startElector(site, each, site.theirs, keys));
  const startNode = (seeds) =>
    site.start(`herald node --keys keys/node --listen 127.0.0.9:7410 --join ${seeds}`);
  const production = [1, 2].map((each) => startElector(site, each, site.ours));
  const staging = startStaging();
  await Promise.all([...production, ...staging].map((each) => untilLogged(each, 'elector ready')));
  const both = '127.0.0.1:7400,127.0.0.31:7400';
  await site.untilStatus(both, /app-\d at \S+ app-3\d at \S+ lead app at the same time/);
  const bridge = startNode(both);
  await Promise.all(production.map((each) => untilLogged(each, refuses)));
  await site.untilStatus('127.0.0.1:7400', /app-3\d at .* by app-1, app-2: .* etcd or prefix\n/);

  await Promise.all([bridge, ...staging].map((each) => each.stop()));
  assert.match(await site.succeed(raise), /raised to lineage \d{8}/);
  await site.succeed(makeKeys);
  startNode('127.0.0.1:7400');
  const renamed = startStaging('--keys staging-keys/elector');
  await Promise.all(renamed.map((each) => untilLogged(each, 'elector ready')));
  await site.succeed(foundStaging.replace(/https:\S+/, site.theirs.endpoint));
  const apart =
    /^cluster prod(?:(?!app-3).)*All is well\.\ncluster staging(?:(?!app-[12]).)*All is well/s;
  await runUntil(
    'both to be well',
    () => site.run(check),
    ({ stdout }) => apart.test(stdout),
  );
});

test('TROUBLE.md: a corrected elector rejoins once its state folder is empty', async (t) => {
  const site = await openSite(t);
  await site.found(site.theirs);
  const leader = startElector(site, 1, site.ours, '--keys keys/elector --ttl 30s');
  const stray = startElector(site, 2, site.theirs);
  await Promise.all([leader, stray].map((each) => untilLogged(each, leads)));
  await stray.stop();
  const startCorrected = () =>
    startElector(site, 2, site.ours, '--keys keys/elector --join 127.0.0.1:7400');
  const corrected = startCorrected();
  await untilLogged(corrected, refuses);
  const advice = /the state folder of app-2 remembers another etcd: stop app-2, empty that folder/;
  await site.untilStatus('127.0.0.1:7400', advice);
  const { stderr } = await site.run(
    'herald lineage raise --keys keys/operator --join 127.0.0.1:7400',
  );
  assert.match(stderr, advice);
  assert.doesNotMatch(stderr, /stop (?!app-2)/i);

  await corrected.stop();
  rmSync(join(site.cwd, 'state-2'), { recursive: true });
  const standby = startCorrected();
  await site.untilStatus('127.0.0.1:7400', /All is well/);
  assert.ok(!hasLogged(leader, refuses));

  // If the members contradict etcd too, the folder is not to blame.
  await standby.stop();
  await site.theirs.wipe();
  const wrong = startElector(site, 2, site.theirs, '--keys keys/elector --join 127.0.0.1:7400');
  await untilLogged(wrong, refuses);
  assert.ok(!hasLogged(wrong, 'according to the state folder'));
});
