/** The output and exit codes of `herald leader` and `watch`, against a cluster in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@herald/client';
import { exitCodes } from '@herald/program';
import { eventually } from '@herald/testbed';
import { ask, cluster, clusterOf, leader, leading, run } from '../test-support/memory-cluster.ts';

test('leader: shows the leader with its address, epoch, age and source', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17), 2_000, 3);
  const { code, stdout, stderr } = await run(c, ['leader', ...ask]);
  assert.equal(code, exitCodes.ok);
  assert.equal(stderr, '');
  assert.match(stdout, /^payments is led by elector-a\n/);
  assert.match(stdout, /^ {2}address {3}10\.0\.0\.1:9000$/m);
  assert.match(stdout, /^ {2}elector {3}elector-a:7400$/m);
  assert.match(stdout, /^ {2}epoch {5}17 \(version 0\.17\.17\.2\)$/m);
  assert.match(stdout, /^ {2}age {7}\S+ s, valid for another \S+ s$/m);
  assert.doesNotMatch(stdout, /verified/);
  assert.match(stdout, /^ {2}told by {3}node-a-1 at a:1, 3 hops from the elector/m);
  assert.match(stdout, /^ {2}metadata {2}zone=north$/m);
});

test('leader: control characters in metadata are escaped, in text and in JSON', async () => {
  const c = cluster();
  const metadata = { note: '\x1b[2J\x9b31mred\npayments is led by somebody-else' };
  const record = leader(17);
  assert.ok(record.kind === 'leader');
  c.network.at('a:1').hold({ ...record, leader: { ...record.leader, metadata } });
  const { stdout } = await run(c, ['leader', ...ask]);
  assert.match(stdout, /note=\\u001b\[2J\\u009b31mred\\npayments is led by somebody-else$/m);
  const json = await run(c, ['leader', ...ask, '--json']);
  for (const text of [stdout, json.stdout]) assert.doesNotMatch(text, /[^\P{Cc}\n]/u);
  assert.deepEqual((JSON.parse(json.stdout) as { metadata: unknown }).metadata, metadata);
});

test('leader --verify --json: prints one line of JSON', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17));
  const elector = c.network.at('elector-a:7400');
  elector.hold(leader(17));
  elector.leadsUntilMs = systemClock.nowMs() + 60_000;
  const { code, stdout } = await run(c, ['leader', ...ask, '--verify', '--json']);
  assert.equal(code, exitCodes.ok);
  assert.equal(stdout.split('\n').length, 2);
  const said = JSON.parse(stdout) as Record<string, unknown>;
  assert.equal(said['election'], 'payments');
  assert.equal(said['leaderId'], 'elector-a');
  assert.equal(said['epoch'], '17');
  assert.equal(said['version'], '0.17.17.2');
  assert.equal(said['verified'], true);
});

test('leader: exits with 4 if nobody leads, and with 3 if no member is reachable', async () => {
  const c = cluster();
  const nobody = await run(c, ['leader', ...ask, '--timeout', '100ms']);
  assert.equal(nobody.code, exitCodes.noLeader);
  assert.match(
    nobody.stderr,
    /^herald leader: NO_LEADER: no node that answered within 100 ms has heard/,
  );
  c.network.at('a:1').behaviour = 'refuses';
  // On a busy machine, the time can be over after one attempt.
  const unreachable = await eventually('a run with several attempts', async () => {
    const ran = await run(c, ['leader', ...ask, '--timeout', '100ms']);
    return !ran.stderr.endsWith('check --join\n') && ran;
  });
  assert.equal(unreachable.code, exitCodes.unavailable);
  assert.match(
    unreachable.stderr,
    /^herald leader: UNREACHABLE: .*check --join \(after \d+ attempts\)\n$/,
  );
});

test('leader --allow-expired shows the last known leader', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17), 120_000);
  await eventually('advice that names the flag', async () => {
    const { stderr } = await run(c, ['leader', ...ask, '--timeout', '100ms']);
    return stderr.includes('; "herald leader --allow-expired" returns it');
  });
  const { code, stdout } = await run(c, ['leader', ...ask, '--allow-expired']);
  assert.equal(code, exitCodes.ok);
  assert.match(stdout, /^payments was last led by elector-a\n/);
  assert.match(stdout, /age {7}2 min, expired: nobody has renewed it/);
});

test('watch: prints a line for each change, until the user ends it', async () => {
  const c = cluster();
  c.network.at('a:1').hold(leader(17));
  const { code, stdout } = await run(c, ['watch', ...ask], (text, end) => {
    const lines = text.split('\n').length - 1;
    if (lines === 1) c.network.at('a:1').hold(leader(19));
    if (lines === 2) end();
  });
  assert.equal(code, exitCodes.ok);
  const [first, second] = stdout.split('\n');
  assert.match(first ?? '', /^12:00:00 {2}leader {3}epoch 17 {2}elector-a at 10\.0\.0\.1:9000/);
  assert.match(second ?? '', /^12:00:00 {2}leader {3}epoch 19/);
});

test('watch: an election that nobody knows is reported on standard error', async () => {
  const c = cluster();
  c.network.at('a:1');
  const { code, stderr, stdout } = await run(
    c,
    ['watch', ...ask, '--json'],
    undefined,
    (_, end) => {
      end();
    },
  );
  assert.deepEqual([code, stdout], [exitCodes.ok, '']);
  assert.match(stderr, /^herald watch: NO_LEADER: .* check the name/);
});

test('watch: names the elections that exist, if it is given an unknown one', async () => {
  const argv = ['watch', '--join', 'node-1:1', '--election', 'paymnets'];
  const { stderr } = await run(
    clusterOf({ 'elector-a': leading }),
    argv,
    undefined,
    (text, end) => {
      if (text.includes('note: ')) end();
    },
  );
  assert.match(stderr, /^note: check the name paymnets\. The known elections are: payments$/m);
});
