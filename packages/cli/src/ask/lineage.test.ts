/** The output and exit codes of `herald lineage raise`, against a cluster in memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { parseAddress, parseElectionName } from '@herald/core';
import { exitCodes } from '@herald/program';
import { cluster, leader, raiseAnswer, run, type Cluster } from '../test-support/memory-cluster.ts';

const claim = (validityMs: number) => ({ ...leader(9), validityMs });

test('lineage raise: explains the problem, and raises the lineage only with --yes', async () => {
  const c = cluster();
  c.network.at('elector-a:7400').members = [parseAddress('b:1')];
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400'];
  const look = await run(c, argv);
  assert.equal(look.code, exitCodes.ok);
  assert.match(look.stdout, /^elector elector-a, etcd cluster 1234 at revision 57$/m);
  assert.match(look.stdout, /^ {2}found {4}etcd's history was lost: its marker key is gone/m);
  assert.match(look.stdout, /^ {2}lineage {2}none in etcd, 0 among the members$/m);
  assert.match(look.stdout, /nothing was changed. With --yes, lineage 1 is written to this etcd/);

  const alone = await run(c, [...argv, '--yes']);
  assert.equal(alone.code, exitCodes.failed);
  assert.match(alone.stderr, /knows of no other live member.*--join, or give --alone/);
  assert.equal(alone.stdout, '');

  for (const more of [['--alone'], ['--join', 'b:1']]) {
    const done = await run(c, [...argv, '--yes', ...more]);
    assert.equal(done.code, exitCodes.ok);
    assert.match(done.stdout, /raised to lineage 1: all electors continue automatically/);
  }
  const json = await run(c, [...argv, '--json', '--at-least', '7']);
  const said = JSON.parse(json.stdout) as Record<string, unknown>;
  assert.deepEqual(
    [said['outcome'], said['raisedTo'], said['lineageBefore']],
    ['would-raise', 7, null],
  );
});

test("lineage raise: the new lineage is above any that members hold for this elector's elections", async () => {
  const c = cluster();
  const { version } = leader(9);
  c.network.at('b:1').hold({ ...claim(0), version: { ...version, lineage: 5 } });
  const other = parseElectionName('of-others');
  c.network.at('b:1').hold({ ...leader(9), election: other, version: { ...version, lineage: 6 } });
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--join', 'b:1', '--yes'];
  const { code, stdout } = await run(c, argv);
  assert.equal(code, exitCodes.ok);
  assert.match(stdout, /none in etcd, 5 among the members/);
  assert.match(stdout, /raised to lineage 6/);
});

test('lineage raise waits for the last leader, and gives up on one that is renewed', async () => {
  const c = cluster();
  let asked = 0;
  const until = (count: number): Cluster => ({
    ...c,
    operator: {
      ...c.operator,
      raiseLineage: (_elector, request) => {
        const isOver = ++asked > count;
        const waitFor = isOver ? '' : 'z may lead payments';
        const outcome = isOver ? 'raised' : 'leader-lives';
        return Promise.resolve({
          ...raiseAnswer(request),
          outcome,
          waitMs: isOver ? 0 : 1,
          waitFor,
        });
      },
    },
  });
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--alone', '--yes'];
  const patient = await run(until(2), argv);
  assert.equal(patient.code, exitCodes.ok);
  assert.equal(asked, 3);
  assert.match(patient.stderr, /z may lead payments; waiting for 1 ms/);
  const look = await run(until(Infinity), argv.slice(0, -1));
  assert.equal(look.code, exitCodes.ok);
  assert.match(
    look.stderr,
    /^cluster .*\nnote: the raise fails if that leader goes on renewing its record\. In that case, compare .*\n$/,
  );
  const json = await run(until(Infinity), [...argv.slice(0, -1), '--json']);
  assert.deepEqual([json.code, json.stderr], [exitCodes.ok, '']);
  const late = await run(until(Infinity), [...argv, '--timeout', '200ms']);
  assert.equal(late.code, exitCodes.failed);
  assert.match(late.stderr, /after 200 ms z may lead payments: somebody renews that record/);
  assert.match(late.stderr, /If those of elector-a are wrong, correct them.* Only if that leader/);
});

test('lineage raise leaves out a dead entry of --join, unless only that member could know more', async () => {
  const c = cluster();
  const { version } = leader(9);
  c.network.at('b:1').hold({ ...claim(0), version: { ...version, lineage: 5 } });
  c.network.at('dead:1').behaviour = 'refuses';
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--yes', '--join'];
  const alone = await run(c, [...argv, 'dead:1,b:1']);
  assert.deepEqual([alone.code, alone.stdout], [exitCodes.failed, '']);
  assert.match(alone.stderr, /or give --alone/);

  const done = await run(c, [...argv, 'dead:1,b:1', '--alone']);
  assert.match(done.stdout, /raised to lineage 6/);
  assert.match(done.stderr, /^note: a member is left out: .*dead:1/);
  assert.equal((await run(c, [...argv, 'dead:1', '--alone'])).code, exitCodes.unavailable);
});

test('lineage raise gives the members of --join the whole time if all of them are slow', async () => {
  const c = cluster();
  const transport = c.network.transport();
  const unasked = new Set<string>(['a:1', 'b:1']);
  const members: typeof transport.members = async (address, call, ...more) => {
    // The first question to each witness outlasts its share of the time.
    if (unasked.delete(address)) await delay(60_000, undefined, { signal: call.signal });
    return transport.members(address, call, ...more);
  };
  const operator = { ...c.operator, members };
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--yes', '--join', 'a:1,b:1'];
  const { code, stderr } = await run({ ...c, operator }, [...argv, '--timeout', '6s']);
  assert.equal(code, exitCodes.ok, stderr);
});

test('lineage raise reports the failure of each member of --join if none answers', async () => {
  const c = cluster();
  c.network.at('dead:1').behaviour = 'refuses';
  c.network.at('busy:1').behaviour = 'busy';
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--join', 'dead:1,busy:1'];
  const { code, stderr } = await run(c, argv);
  assert.equal(code, exitCodes.unavailable);
  for (const each of ['dead:1', 'busy:1']) assert.ok(stderr.includes(`(asked ${each})`), stderr);
});

test('P2.4: a witness is another member, and a living leader that it knows stops the raise', async () => {
  const c = cluster();
  const argv = ['lineage', 'raise', '--elector', 'elector-a:7400', '--yes', '--join'];
  assert.match((await run(c, [...argv, 'elector-a:7400'])).stderr, /knows of no other live member/);
  c.network.at('b:1').hold(claim(60_000));
  const { code, stdout } = await run(c, [...argv, 'b:1', '--timeout', '2s']);
  assert.equal(code, exitCodes.failed);
  assert.match(stdout, /may lead payments[^]*nothing was changed/);
});
