/** Tests `herald status`, `links` and `doctor` against a real cluster with certificates and a real etcd. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { startLab } from '@herald/lab';
import type { Lab } from '@herald/lab';
import { exitCodes } from '@herald/program';
import { runHere } from '@herald/program/test-support';
import { takeFreePorts } from '@herald/testbed';
import type { EndedProgram } from '@herald/testbed';
import { createProgram } from './program.ts';
import { untilStatus } from './test-support/until-status.ts';

let lab: Lab;
before(async () => {
  lab = await startLab({ nodes: 3, electors: 2 });
});
after(() => lab.close());

/** The options for the keys of `holder`, and the first node. */
function asHolder(holder: string): readonly string[] {
  return ['--keys', join(lab.keys ?? '', holder), '--join', lab.nodes.live[0]?.address ?? ''];
}

/** The timeout is long because the machine may be busy. */
function herald(holder: string, ...words: readonly string[]): Promise<EndedProgram> {
  return runHere(createProgram(), [...words, ...asHolder(holder), '--timeout', '20s']);
}

test('status: reports a paused standby with its remedy, and nothing after it is resumed', async () => {
  await untilStatus(
    asHolder('client'),
    exitCodes.ok,
    /next to lead[^]*5 members: 5 live\n\nAll is well/,
  );
  const paused = await herald('operator', 'pause', 'elector-2');
  assert.equal(paused.exit, exitCodes.ok, paused.stderr);
  await untilStatus(asHolder('client'), exitCodes.unwell, /herald resume elector-2/);
  const resumed = await herald('operator', 'resume', 'elector-2');
  assert.equal(resumed.exit, exitCodes.ok, resumed.stderr);
  await untilStatus(asHolder('client'), exitCodes.ok, /All is well/);
});

test('links: each elector has a link in the tree', async () => {
  for (const id of ['elector-1', 'elector-2']) {
    const { exit, stdout, stderr } = await herald('client', 'links', id);
    assert.equal(exit, exitCodes.ok, stderr);
    assert.match(stdout, new RegExp(`^${id} has \\d links?, [1-9] of them in the tree$`, 'm'));
  }
});

test('doctor: reports only known faults of etcd in a healthy cluster, and finds an unreachable member and etcd', async () => {
  const etcd = lab.etcd.endpoints.flatMap((url) => ['--etcd', url]);
  const [free = 0] = await takeFreePorts(1);
  const listen = ['--listen', `127.0.0.1:${free}`];
  const well = await herald('client', 'doctor', ...etcd, ...listen);
  const isOldEtcd = /^WRONG +etcd \S+: version 3\.\d+/m.test(well.stdout);
  const complaints = well.stdout.match(/^WRONG.*$/gm) ?? [];
  assert.equal(complaints.length, isOldEtcd ? 1 : 0, well.stdout + well.stderr);
  assert.equal(well.exit, isOldEtcd ? exitCodes.unwell : exitCodes.ok);
  assert.match(well.stdout, /^ok +member \S+: \S+ of cluster \S+ answers/m);
  assert.match(well.stdout, /^ok +cluster \S+: \d+ elections? with a leader/m);
  assert.match(well.stdout, /^ok +clock \S+: runs at the speed of the local clock/m);
  if (!isOldEtcd) assert.match(well.stdout, /^ok +etcd \S+: healthy, version 3\.\d+/m);
  assert.match(well.stdout, /^ok +certificate \S+cert\.pem: ends on/m);

  const nobody = `127.0.0.1:${free}`;
  const more = ['--join', nobody, '--etcd', `http://${nobody}`, ...listen, '--json'];
  const ill = await herald('client', 'doctor', ...more);
  assert.equal(ill.exit, exitCodes.unwell, ill.stderr);
  const { findings, isWell } = JSON.parse(ill.stdout) as {
    readonly isWell: boolean;
    readonly findings: readonly { readonly check: string; readonly remedy: string | null }[];
  };
  assert.equal(isWell, false);
  const wrong = findings.filter(({ remedy }) => remedy !== null).map(({ check }) => check);
  assert.deepEqual([...new Set(wrong)].sort(), ['etcd', 'member']);
});

test('lineage raise needs no --alone for a dead entry of --join, if other members live', async () => {
  const [free] = await takeFreePorts(1);
  const raise = await herald(
    'operator',
    'lineage',
    'raise',
    '--join',
    `127.0.0.1:${free}`,
    '--yes',
  );
  assert.equal(raise.exit, exitCodes.ok, raise.stderr);
  assert.match(raise.stderr, /^note: a member is left out/);
});
