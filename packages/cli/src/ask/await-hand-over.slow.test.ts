/** Tests what commands show while a real leader finishes its work before a hand-over. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { createElector, type Elector } from '@herald/elector';
import { exitCodes } from '@herald/program';
import { ProgramHere, runHere } from '@herald/program/test-support';
import { eventually, patienceMs, startEtcd, startHerald, type EtcdServer } from '@herald/testbed';
import { createProgram } from '../program.ts';

describe('P12: a leader that hands over', { concurrency: 2 }, () => {
  let etcd: EtcdServer;
  before(async () => {
    etcd = await startEtcd();
  });
  after(() => etcd[Symbol.asyncDispose]());

  /** `one` leads, and is busy with a loop or a run until `finish`. `two` is on standby. */
  async function startBusy(
    cluster: string,
    kind: 'loop' | 'run',
    limits: object = { stopTimeoutMs: 600_000 },
  ) {
    const start = (id: string, join: string[]): Promise<Elector> =>
      createElector({
        ...{ id, cluster, join, insecure: true, listen: '127.0.0.1:0', elections: ['payments'] },
        ...{ ttlSeconds: 60, handleSignals: false, ...limits },
        etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
      });
    const one = await start('one', []);
    const payments = one.election('payments');
    const events = new EventEmitter();
    const [begun, finished] = [once(events, 'begun'), once(events, 'finished')];
    const work = (): Promise<unknown> => (events.emit('begun'), finished);
    const loop = async (): Promise<void> => {
      for await (const { isLeader } of payments.leadership()) if (isLeader()) await work();
    };
    if (kind === 'loop') void loop();
    else payments.schedule('0 3 1 6 *', work, { since: new Date(0) });
    await begun;
    const two = await start('two', [one.address]);
    await eventually('two is on standby', () => payments.line.length === 2);
    const argv = (words: string): string[] => [
      ...words.split(' '),
      '--insecure',
      '--join',
      one.address,
    ];
    return {
      one,
      two,
      finish: () => events.emit('finished'),
      begin: (words: string) => new ProgramHere(createProgram(), argv(words)),
      run: (words: string) => runHere(createProgram(), argv(words)),
      [Symbol.asyncDispose]: async () => {
        events.emit('finished');
        await Promise.all([one.close(), two.close()]);
      },
    };
  }
  const stepDown = 'step-down --election payments';
  const untilWaiting = (command: { readonly stderr: string }): Promise<unknown> =>
    eventually('it reports the wait', () => command.stderr.includes('waits up to'));

  test('step-down waits for the work unless --timeout is given, and reports progress on standard error', async () => {
    await using scene = await startBusy('patient', 'loop');
    await using patient = scene.begin(`${stepDown} --json`);
    await untilWaiting(patient);
    const impatient = await scene.run(`${stepDown} --timeout 6s`);
    assert.equal(impatient.exit, exitCodes.unavailable);
    assert.match(impatient.stderr, /the hand-over goes on[^]*within 6000 ms/);
    scene.finish();
    assert.equal(await patient.ended(), exitCodes.ok);
    assert.equal((JSON.parse(patient.stdout) as { steppedDown: boolean }).steppedDown, true);
    assert.match(
      patient.stderr,
      /^herald step-down: the leader of payments begins nothing new, and waits up to (10 min|9 min \d+ s) for the body of a leadership\(\) loop$/,
    );
  });

  test('the hand-over continues if the command is interrupted, and is not reported as a problem', async () => {
    await using scene = await startBusy('shown', 'loop');
    const command = scene.begin(stepDown);
    await untilWaiting(command);
    await command.stop();
    assert.match(command.stderr, /the hand-over goes on without this command/);
    const status = await eventually('all is well', async () => {
      const ended = await scene.run('status --timeout 10s');
      return ended.exit === exitCodes.ok && ended;
    });
    assert.match(status.stdout, /^one +handing over +payments/m);
    assert.match(status.stdout, /^Note: one is handing over: .* leadership\(\) loop$/m);
    const { stdout: json } = await scene.run('status --timeout 10s --json');
    assert.match(json, /"state":"leading".*"handOver":\{"step":"stopping"/);
    assert.match(json, /"leaseLeftMs":[1-9]/);
    assert.match((await scene.run('doctor --timeout 10s')).stdout, /ok .*one is handing over/);
    await using top = scene.begin('top');
    await eventually('top shows it', () => top.stdout.includes('payments: one (handing over)'));
    await using verified = scene.begin('leader --election payments --verify --timeout 1m');
    // On a busy machine the timeout of 1 s can end before the leader has answered.
    const unverified = await eventually('it asks the leader in time', async () => {
      const ended = await scene.run('leader --election payments --verify --timeout 1s');
      return ended.exit !== exitCodes.unavailable && ended;
    });
    assert.equal(unverified.exit, exitCodes.noLeader, unverified.stdout);
    scene.finish();
    await verified.ended();
    assert.match(verified.stdout, /payments is led by two/);
  });

  test('by default a body holds the hand-over, which is a problem after 8 s, until the printed command forces it', async () => {
    await using scene = await startBusy('forced', 'loop', {});
    await using patient = scene.begin(stepDown);
    const status = await eventually(
      'a problem',
      async () => {
        const ended = await scene.run('status --timeout 10s');
        return ended.stdout.includes('more than 8 s for the body') && ended;
      },
      { pollMs: 1_000 },
    );
    assert.equal(status.exit, exitCodes.unwell);
    assert.match(patient.stderr, /waits without a limit for the body .* payments --force$/);
    assert.ok(!scene.two.election('payments').isLeader());
    const [, remedy = ''] = /beside it: herald (step-down .*)/.exec(status.stdout) ?? [];
    const forced = await runHere(createProgram(), remedy.split(' '));
    assert.deepEqual([forced.exit, await patient.ended()], [exitCodes.ok, exitCodes.ok]);
    assert.match(forced.stdout, /two leads/);
  });

  test('pause waits for a run, and fails if the elector is resumed meanwhile', async () => {
    await using scene = await startBusy('paused', 'run');
    await using withdrawn = scene.begin('pause one');
    await untilWaiting(withdrawn);
    assert.match(
      withdrawn.stderr,
      /leads as usual, and waits up to (10 min|9 min \d+ s) for a run of the job/,
    );
    await scene.one.resume();
    assert.equal(await withdrawn.ended(), exitCodes.failed);
    assert.match(withdrawn.stdout, /was resumed/);
    await using pause = scene.begin('pause one');
    await untilWaiting(pause);
    scene.finish();
    assert.equal(await pause.ended(), exitCodes.ok);
    assert.match(pause.stdout, /one is paused/);
  });

  test('step-down gives up on an elector that hangs during the wait', async () => {
    await using elector = startHerald([
      ...[
        'elector',
        '--id',
        'a',
        '--cluster',
        'hangs',
        '--election',
        'payments',
        '--stop-delay',
        '5m',
      ],
      ...['--etcd', etcd.endpoint, '--ttl', '60s', '--listen', '127.0.0.1:0'],
      ...['--http-listen', '127.0.0.1:0'],
    ]);
    const { address } = await elector.logged('elector ready');
    await elector.logged('HTTP server ready');
    const words = [...stepDown.split(' '), '--insecure', '--join', String(address)];
    await using command = new ProgramHere(createProgram(), words);
    await untilWaiting(command);
    elector.pause();
    assert.equal(await command.ended(), exitCodes.unavailable);
    assert.match(command.stderr, /did not answer within 5000 ms/);
  });
});
