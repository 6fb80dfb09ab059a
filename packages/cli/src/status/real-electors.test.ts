/** Tests `herald status` against real electors with a copied address, and with many elections. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { after, before, test } from 'node:test';
import { createElector, type Elector, type ElectorOptions } from '@herald/elector';
import { exitCodes } from '@herald/program';
import { runHere } from '@herald/program/test-support';
import {
  eventually,
  patienceMs,
  startEtcd,
  takeFreePorts,
  type EndedProgram,
  type EtcdServer,
} from '@herald/testbed';
import { createProgram } from '../program.ts';
import { untilStatus } from '../test-support/until-status.ts';

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

const start = (id: string, options: Partial<ElectorOptions> = {}): Promise<Elector> =>
  createElector({
    ttlSeconds: 60,
    id,
    insecure: true,
    listen: '127.0.0.1:0',
    etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
    handleSignals: false,
    elections: ['payments'],
    ...options,
  });

const through = ({ address }: Elector) => ['--insecure', '--join', address];

test('an elector with the --advertise of another one is noticed', async () => {
  // The lease is short, because an elector reports the other one only after that has outlived a lease.
  const copied = { cluster: 'copied', ttlSeconds: 2 };
  await using one = await start('one', copied);
  const { address } = one;
  await using two = await start('two', { ...copied, advertise: address, join: [address] });
  assert.equal(two.address, address);
  await untilStatus(
    through(one),
    exitCodes.unwell,
    /another elector, two, advertises the address of this one/,
  );
});

test('K16: status and doctor note the closed port of a library, and the deployment check still passes', async (t) => {
  const [port] = await takeFreePorts(1);
  await using one = await start('one', { cluster: 'closed' });
  await eventually('one leads', () => one.election('payments').isLeader());
  const elections = { payments: `127.0.0.1:${port}` };
  await using two = await start('two', { cluster: 'closed', elections, join: [one.address] });
  await untilStatus(through(one), exitCodes.ok, /two .*standby[^]*All is well/);
  await one.election('payments').stepDown();
  const note = new RegExp(`its address 127.0.0.1:${port} refuses connections`);
  await untilStatus([...through(one), '--gate'], exitCodes.ok, /1 note needs attention/);
  await untilStatus(through(one), exitCodes.ok, note);
  const herald = (...words: string[]) =>
    runHere(createProgram(), [...words, ...through(one), '--timeout', '60s']);
  assert.match((await herald('doctor')).stdout.replaceAll(/\s+/g, ' '), note);

  const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
  t.after(() => server.close());
  await untilStatus(through(two), exitCodes.ok, /All is well/);
});

test('a cluster is reported as healthy even with more elections than a member can count at once', async () => {
  const elections = Array.from({ length: 24 }, (_, index) => `e${index}`);
  await using one = await start('one', { cluster: 'many', elections });
  await using two = await start('two', { cluster: 'many', elections, join: [one.address] });
  await untilStatus(through(two), exitCodes.ok, /^All is well/m);
});

test('status says that its view is narrowed, if an election is given and others exist', async () => {
  await using one = await start('one', { cluster: 'narrowed' });
  const argv = ['status', '--insecure', '--join', one.address, '--timeout', '10s'];
  const narrowed = async (...more: string[]): Promise<string> =>
    (await runHere(createProgram(), [...argv, '--election', 'payments', ...more])).stdout;
  assert.doesNotMatch(await narrowed(), /limited to/);

  const orders = { cluster: 'narrowed', elections: ['orders'], join: [one.address] };
  await using two = await start('two', orders);
  await untilStatus(through(one), exitCodes.unwell, new RegExp(`^orders +${two.id} `, 'm'));
  const text = await narrowed();
  assert.match(text, /^Note: this view is limited to payments, and leaves out orders; /m);
  assert.match(text, /^two +in other elections /m);
  assert.doesNotMatch((await runHere(createProgram(), argv)).stdout, /limited to/);
  assert.equal(
    Object.keys(JSON.parse(await narrowed('--json')) as object).join(' '),
    'isWell verdict cluster certificates toldBy elections electors members twins overflow conditions problems notes otherGroups',
  );
});

test('a service whose electors have left is a note, also at a member that joins later', async () => {
  await using one = await start('one', { cluster: 'left' });
  const joining = { cluster: 'left', join: [one.address] };
  await using gone = await start('gone', { ...joining, elections: ['billing'] });
  await untilStatus(through(one), exitCodes.unwell, /^billing +gone .* 2 of 2 /m);
  await gone.close();
  await using late = await start('late', joining);
  const noted =
    /^Note: nobody leads billing, .*\n\nNo problem was found, but 1 note needs attention\.$/m;
  await untilStatus(through(late), exitCodes.ok, noted);
  await untilStatus([...through(late), '--lost-for', '1ms'], exitCodes.ok, /^All is well/m);
  await untilStatus([...through(late), 'payments'], exitCodes.ok, /^All is well/m);
  // The command waits for a leader until its time-out.
  const named = [...through(late), 'billing', '--timeout', '2s'];
  await untilStatus(named, exitCodes.unwell, /nobody leads billing/);
});

test('each command names the elections that exist, if it is given an unknown one', async () => {
  await using one = await start('one', { cluster: 'typo' });
  await using gone = await start('gone', {
    cluster: 'typo',
    elections: ['orders'],
    join: [one.address],
  });
  await untilStatus(through(one), exitCodes.unwell, /^orders +gone .* 2 of 2 /m);
  const join = ['--join', one.address];
  const direct = ['--etcd', etcd.endpoint, '--cluster', 'typo'];
  const typo = ['--election', 'paymnets'];
  const run = (...argv: string[]): Promise<EndedProgram> =>
    runHere(createProgram(), [...argv, '--insecure']);
  const commands = [
    [exitCodes.unwell, 'status', ...typo, ...join],
    [exitCodes.noLeader, 'leader', ...typo, ...join, '--timeout', '1s'],
    [exitCodes.noLeader, 'step-down', ...typo, ...join, '--timeout', '1s'],
    [exitCodes.failed, 'step-down', ...typo, '--elector', one.address],
    [exitCodes.noLeader, 'convergence', ...typo, ...join],
    [exitCodes.noLeader, 'trace', ...typo, ...join],
    [exitCodes.noLeader, 'history', 'paymnets', ...join],
    [exitCodes.noLeader, 'history', 'paymnets', ...direct],
    [exitCodes.noLeader, 'runs', 'paymnets', ...join],
    [exitCodes.noLeader, 'runs', 'paymnets', ...direct],
  ] as const;
  await Promise.all(
    commands.map(([code, ...argv]) =>
      // On a busy machine, the time for the hint can be over before an elector answers.
      eventually(
        argv.join(' '),
        async () => {
          const { exit, stderr, stdout } = await run(...argv);
          assert.doesNotMatch(stdout + stderr, /bring back|herald elector --election paymnets/);
          return (
            exit === code && /(elections are: orders,|only in) payments$/m.test(stdout + stderr)
          );
        },
        { pollMs: 500 },
      ),
    ),
  );
  assert.equal((await run('runs', 'payments', ...join)).stderr, '');

  // An election whose electors have gone is no typo.
  await gone.close();
  await eventually(
    'the advice for orders',
    async () => {
      const { stdout } = await run('status', '--election', 'orders', ...join);
      return stdout.includes('bring back its electors');
    },
    { pollMs: 500 },
  );
});

test('the hint for an unknown election does not make an elector read all jobs', async () => {
  await using one = await start('one', { cluster: 'hinted' });
  const since = '2020-01-01T00:00:00.000Z';
  const job = { herald: 1, schedule: '0 3 * * *', timezone: 'UTC', lineage: 0, since, runs: [] };
  await etcd.ctl('put', 'herald/hinted/.jobs/nightly', JSON.stringify(job));
  const hintFor = async (name: string): Promise<string> =>
    (await runHere(createProgram(), ['history', name, '--insecure', '--join', one.address])).stderr;
  const hint = await eventually(
    'a hint',
    async () => /are: .*payments/.exec(await hintFor('x'))?.[0],
  );
  assert.equal(hint, 'are: payments');
  assert.equal(await hintFor('nightly'), '');
});
