/** Tests `herald status`, `links` and `doctor` against a real cluster with certificates and a real etcd. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { startLab } from '@herald/lab';
import type { Lab } from '@herald/lab';
import { exitCodes } from '@herald/program';
import { runHere } from '@herald/program/test-support';
import { eventually, takeFreePorts } from '@herald/testbed';
import type { EndedProgram } from '@herald/testbed';
import { createProgram } from './program.ts';

let lab: Lab;
before(async () => {
  lab = await startLab({ nodes: 3, electors: 2 });
});
after(() => lab.close());

/** Runs a command with the keys of `holder`, through the first node. */
function herald(holder: string, ...words: readonly string[]): Promise<EndedProgram> {
  const keys = join(lab.keys ?? '', holder);
  // The timeout is long because the machine may be busy.
  const at = ['--keys', keys, '--join', lab.nodes.live[0]?.address ?? '', '--timeout', '20s'];
  return runHere(createProgram(), [...words, ...at]);
}

async function untilStatus(what: string, code: number, pattern: RegExp): Promise<void> {
  let last: EndedProgram | undefined;
  const isSo = async (): Promise<boolean> => {
    last = await herald('client', 'status');
    return last.exit === code && pattern.test(last.stdout);
  };
  // Poll slowly, because members rate-limit these questions.
  await eventually(what, isSo, { pollMs: 500 }).catch((error: unknown) => {
    throw new Error(JSON.stringify(last), { cause: error });
  });
}

test('status: reports a paused standby with its remedy, and nothing after it is resumed', async () => {
  await untilStatus(
    'all to be well',
    exitCodes.ok,
    /next to lead[^]*5 members: 5 live\n\nAll is well/,
  );
  const paused = await herald('operator', 'pause', 'elector-2');
  assert.equal(paused.exit, exitCodes.ok, paused.stderr);
  await untilStatus('the pause to show', exitCodes.unwell, /herald resume elector-2/);
  const resumed = await herald('operator', 'resume', 'elector-2');
  assert.equal(resumed.exit, exitCodes.ok, resumed.stderr);
  await untilStatus('all to be well again', exitCodes.ok, /All is well/);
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
