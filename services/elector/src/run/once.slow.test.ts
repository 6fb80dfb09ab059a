/** `herald once`, as crontabs start it: at the same time on each machine. */
import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { CertificateAuthority } from '@herald/certs';
import { parseElectionName } from '@herald/core';
import {
  etcdctl,
  eventually,
  foundCluster,
  heraldProgram,
  runHerald,
  runProgram,
  startEtcd,
  startHerald,
  temporaryFolder,
  type EtcdServer,
  type Program,
} from '@herald/testbed';
import { generateKeyPair } from '@herald/wire';
import { formatJob, jobKey, readJob, type Run } from '../jobs/record.ts';

const yearly = '0 0 1 1 *';
const due = `${new Date().getUTCFullYear()}-01-01T00:00:00Z`;
/** A schedule that was due a moment ago, and is not due again during the test. */
const justDue = (): string => `${new Date().getUTCMinutes()} * * * *`;
/** Waits for the file `$0`, and exits with the code in it. */
const command = `echo "due $HERALD_DUE"; while ! [ -s "$0" ]; do sleep 0.1; done; exit "$(cat "$0")"`;

describe('P11: a job in the crontab of each machine', { concurrency: 3 }, () => {
  let etcd: EtcdServer;
  let folder: string;
  before(async () => {
    etcd = await startEtcd();
    folder = (await temporaryFolder('herald-once')).path;
  });
  after(async () => {
    await etcd[Symbol.asyncDispose]();
  });

  const newJob = (cluster: string) => {
    const file = join(folder, cluster);
    const common = ['--etcd', etcd.endpoint, '--cluster', cluster, '--ttl', '5s'];
    const once = (id: string, schedule = yearly, ...options: readonly string[]): Program =>
      startHerald([
        ...['once', 'nightly', '--schedule', schedule, '--id', id, ...common, ...options],
        ...['--', 'sh', '-c', command, file],
      ]);
    const elector = (): Program =>
      startHerald([
        ...['elector', '--id', 'resident', '--listen', '127.0.0.1:0', '--check', 'off', ...common],
        ...['--election', 'nightly'],
      ]);
    const runs = async (): Promise<readonly Run[]> => {
      const [held] = await etcd.keys(jobKey(`herald/${cluster}`, parseElectionName('nightly')));
      return readJob(held?.value ?? '')?.runs ?? [];
    };
    const begun = (...processes: readonly Program[]): Promise<Program> =>
      eventually('the command', () => processes.find(({ stdout }) => stdout.startsWith('due ')));
    return { begun, elector, file, once, runs };
  };

  test('reports a start that no run belongs to, as when cron has another time zone', async () => {
    const { file, once } = newJob('zone');
    await writeFile(file, '0');
    await using first = once('a');
    assert.equal(await first.ended(), 0);
    const key = jobKey('herald/zone', parseElectionName('nightly'));
    const record = readJob((await etcd.keys(key))[0]!.value)!;
    const runs = record.runs.map((run) => ({ ...run, begunMs: run.begunMs - 3_600_000 }));
    await etcdctl(etcd.endpoint, 'put', key, formatJob({ ...record, runs }));
    await using next = once('b');
    assert.deepEqual([await next.ended(), next.stdout], [0, '']);
    assert.match(next.stderr, /^herald once: nightly was not run: .* on a\. .*--timezone/);
  });

  test("takes the machine's zone, even one without a name", async () => {
    const year = Number(due.slice(0, 4));
    for (const [index, TZ] of ['Asia/Tokyo', 'JST-9'].entries()) {
      const words = ['--schedule', yearly, '--etcd', etcd.endpoint, '--', 'printenv', 'HERALD_DUE'];
      const { stdout } = await runHerald(['once', `zone-${index}`, ...words], { TZ });
      assert.match(stdout, new RegExp(`^(${year - 1}|${year})-12-31T15:00:00Z`));
    }
  });

  test('P11: a skip is silent only if the same job has run', async () => {
    const schedule = justDue();
    const line = async (words: string, env = {}, cwd = folder): Promise<string> => {
      const there = ['--schedule', schedule, '--etcd', etcd.endpoint, '--cluster', 'lines'];
      await using once = startHerald(
        ['once', 'backup', ...there, ...words.split(' ')],
        { XDG_CONFIG_HOME: folder, ...env },
        {
          cwd,
        },
      );
      return `${String(await once.ended())} ${once.stdout}${once.stderr}`;
    };
    assert.equal(await line('-- echo orders'), '0 orders');
    assert.equal(await line('-- echo orders'), '0 ');
    assert.equal(await line('--id other-machine -- echo orders', { DB: 'x' }, '/'), '0 ');
    assert.match(await line('--id other-machine -- echo uploads'), /^0 .* with another command/);
    assert.match(await line('-- echo customers'), /^1 .*another command.*own job name/);
    assert.match(await line('-- echo orders', { DB: 'customers' }), /^1 .*other variables/);
    assert.match(await line('-- echo orders', {}, '/'), /^1 .*another folder/);
  });

  test('P11.10: a held job is reported, although its last run began a moment ago', async () => {
    const { file, once } = newJob('held');
    await writeFile(file, '0');
    await using first = once('a');
    assert.equal(await first.ended(), 0);
    await runHerald(['runs', 'nightly', '--hold', '--etcd', etcd.endpoint, '--cluster', 'held']);
    await using next = once('a', justDue());
    assert.deepEqual([await next.ended(), next.stdout], [0, '']);
    assert.match(next.stderr, /was not run: it is held/);
  });

  test('P11.11: machines in two zones run a job once', async () => {
    const start = async (TZ: string) => {
      const words = ['once', 'zones', '--schedule', yearly, '--etcd', etcd.endpoint];
      const { exit, stderr, stdout } = await runHerald(
        [...words, '--id', TZ.slice(-3), '--', 'echo', 'ran'],
        { TZ },
      );
      const [held] = await etcd.keys(jobKey('herald/default', parseElectionName('zones')));
      return [exit, stdout, stderr, readJob(held?.value ?? '')?.timezone].join('|');
    };
    assert.equal(await start('Europe/Berlin'), '0|ran||Europe/Berlin');
    assert.equal(await start('Europe/Paris'), '0|||Europe/Berlin');
    assert.match(await start('UTC'), /^0\|\|.* in UTC, but the job keeps .*\|Europe\/Berlin$/);
  });

  test('P11.11: asks for --timezone if only the C library can read the zone', async () => {
    const words = ['--schedule', yearly, '--etcd', etcd.endpoint, '--', 'echo', 'ran'];
    const env = { TZ: 'AEST-10AEDT,M10.1.0,M4.1.0/3' };
    const { exit, stderr } = await runHerald(['once', 'misread', ...words], env);
    assert.equal(exit, 2);
    assert.match(stderr, /clock is at UTC\+1[01]:00.* --timezone\. .*tzdata.*update the older/);
    const named = await runHerald(
      ['once', 'misread', '--timezone', 'Australia/Sydney', ...words],
      env,
    );
    assert.equal(named.stdout, 'ran');
  });

  test('needs keys or --insecure, so that it creates no second cluster', async () => {
    const words = ['once', 'keyless', '--schedule', yearly, '--etcd', etcd.endpoint, '--', 'date'];
    const { exit, stderr, stdout } = await runHerald(words, { HERALD_INSECURE: 'false' });
    assert.deepEqual([exit, stdout], [2, '']);
    assert.match(stderr, /--keys: is required.*--insecure/);
    assert.deepEqual(await etcd.keys('herald/default/.jobs/keyless'), []);
  });

  test('has a lease of a minute, and waits a minute longer for its turn', async () => {
    const { begun, file } = newJob('lease');
    const words = [
      'once',
      'a',
      '--schedule',
      yearly,
      '--etcd',
      etcd.endpoint,
      '--cluster',
      'lease',
    ];
    await using running = startHerald([...words, '--', 'sh', '-c', command, file]);
    await begun(running);
    const [{ key } = { key: '' }] = await etcd.keys('herald/lease/a/');
    const lease = key.split('/').at(-1) ?? '';
    assert.match(await etcd.ctl('lease', 'timetolive', lease), /granted with TTL\(60s\)/);
    const skipAnHour = `const now = performance.now.bind(performance);
      process.once('SIGUSR2', () => (performance.now = () => now() + 3_600_000));`;
    await using waiting = startHerald([...words, '--now', '--id', 'b', '--', 'date'], {
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(skipAnHour)}`,
    });
    await eventually('its key', async () => (await etcd.keys('herald/lease/a/')).length === 2);
    waiting.signal('SIGUSR2');
    assert.equal(await waiting.ended(), 1);
    assert.match(waiting.stderr, /timed out after 120 s/);
    await writeFile(file, '0');
    assert.equal(await running.ended(), 0);
  });

  test('the machine that runs the job warns of a certificate that expires soon', async () => {
    const [nowMs, dayMs] = [new Date().getTime(), 86_400_000];
    const authority = await CertificateAuthority.create();
    const outputsWith = async (cluster: string, leftDays: number): Promise<readonly string[]> => {
      const life = { validFromMs: nowMs - 300 * dayMs, expiresAtMs: nowMs + leftDays * dayMs };
      const uris = [`herald://${cluster}/elector`];
      const { cert, key } = await authority.issue({ uris, ...life });
      const keys = join(folder, `keys-${cluster}`);
      await mkdir(keys);
      const files = {
        'ca.pem': authority.ca,
        'cert.pem': cert,
        'cert.key': key,
        'trusted-keys.pem': generateKeyPair().trustedKey,
      };
      for (const [name, text] of Object.entries(files))
        await writeFile(join(keys, name), text, { mode: 0o600 });
      await foundCluster(etcd, cluster);
      const words = ['once', 'a', '--schedule', yearly, '--etcd', etcd.endpoint, '--keys', keys];
      const once = async (id: string): Promise<string> => {
        const env = { HERALD_INSECURE: 'false' };
        const { exit, stderr } = await runHerald([...words, '--id', id, '--', 'true'], env);
        return `${String(exit)} ${stderr}`;
      };
      return [await once('a'), await once('b')];
    };
    const [ran = '', skipped] = await outputsWith('expiring', 13);
    assert.match(ran, /^0 herald once: the certificate .* in cert\.pem expires at .*; renew it.*$/);
    assert.equal(skipped, '0 ');
    assert.deepEqual(await outputsWith('valid', 15), ['0 ', '0 ']);
  });

  test('runs from a folder that was deleted', async () => {
    const once = ['once', 'deleted', '--insecure', '--schedule', yearly, '--etcd', etcd.endpoint];
    const script = 'mkdir "$0" && cd "$0" && rmdir "$0" && exec "$@" -- /bin/echo ran';
    const words = ['sh', '-c', script, join(folder, 'gone'), process.execPath, heraldProgram()];
    const { exit, stderr, stdout } = await runProgram([...words, ...once]);
    assert.deepEqual([exit, stdout], [0, 'ran'], stderr);
  });

  test('reports that it leads and has nothing to run, as after --forget', async () => {
    const { once } = newJob('forgotten');
    const key = jobKey('herald/forgotten', parseElectionName('nightly'));
    const sinceMs = new Date().getTime();
    const record = { schedule: yearly, timezone: 'UTC', lineage: 0, sinceMs, runs: [] };
    await etcdctl(etcd.endpoint, 'put', key, formatJob(record));
    await using a = once('a');
    assert.deepEqual([await a.ended(), a.stdout], [0, '']);
    assert.match(a.stderr, /^herald once: nightly was not run: .*--timezone/);
  });

  test('runs the upcoming due time if it is started a little early', async () => {
    const clock = `globalThis.Date = class extends Date {
      constructor(...given) { super(...(given.length > 0 ? given : ['2030-12-31T23:59:59Z'])); }
    }`;
    const words = ['once', 'nightly', '--schedule', yearly, '--etcd', etcd.endpoint];
    await using early = startHerald([...words, '--', 'printenv', 'HERALD_DUE'], {
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(clock)}`,
    });
    assert.deepEqual([await early.ended(), early.stdout], [0, '2031-01-01T00:00:00Z']);
  });

  test("needs no address of its own for an etcd elsewhere, and ignores a member's variables", async () => {
    const names = `import { promises } from 'node:dns';
      promises.lookup = async () => [{ address: '127.0.0.1', family: 4 }];`;
    const elsewhere = `http://etcd.test:${new URL(etcd.endpoint).port}`;
    const words = ['once', 'nightly', '--schedule', yearly, '--cluster', 'remote', '--insecure'];
    await using once = startHerald([...words, '--etcd', elsewhere, '--', 'echo', 'ran'], {
      NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(names)}`,
      HERALD_ADVERTISE: '0.0.0.0:7400',
      HERALD_JOIN: 'member.test:7400',
      HERALD_LISTEN: '127.0.0.1:7400',
    });
    assert.deepEqual([await once.ended(), once.stdout, once.stderr], [0, 'ran', '']);
  });

  test('warns of an abbreviated time zone, on the machine that runs it', async () => {
    const { file, once } = newJob('abbreviated');
    await writeFile(file, '0');
    await using a = once('a', yearly, '--timezone', 'EST');
    assert.equal(await a.ended(), 0);
    assert.match(a.stderr, /^herald once: --timezone: EST is an abbreviation/);
    await using b = once('b', yearly, '--timezone', 'EST');
    assert.deepEqual([await b.ended(), b.stderr], [0, '']);
  });

  test('fails at once if the record of its runs cannot be read', async () => {
    const { once } = newJob('later');
    const key = jobKey('herald/later', parseElectionName('nightly'));
    await etcdctl(etcd.endpoint, 'put', key, '{"herald":2}');
    await using a = once('a');
    assert.equal(await a.ended(), 1);
    assert.match(
      a.stderr,
      /^herald once: nightly: \S+ holds no record of runs .* --forget --etcd \S+ --cluster later --insecure$/,
    );
  });

  test('reports a killed run in the next run, which begins anyway', async () => {
    const { begun, file, once, runs } = newJob('killed');
    await using first = once('a');
    await begun(first);
    first.signal('SIGKILL');
    await writeFile(file, '0');
    await using next = once('b', justDue());
    assert.equal(await next.ended(), 0);
    const report = `herald once: the run of nightly due ${due} on a was cut off`;
    assert.equal(next.stderr, report);
    assert.deepEqual(
      (await runs()).map(({ by, result }) => [by, result]),
      [['a', 'cut-off'], ...[['b', 'ok']]],
    );
  });

  test('is a candidate beside electors, which vouch for it, and fails if its turn does not come', async () => {
    const { begun, elector, file, once } = newJob('mixed');
    await using first = once('a');
    await begun(first);
    await using resident = elector();
    await resident.logged('leader record published', ({ leaderId }) => leaderId === 'a');
    await writeFile(file, '0');
    assert.equal(await first.ended(), 0);
    await resident.logged('leadership started');
    await using next = once('b', justDue(), '--wait', '1s');
    assert.equal(await next.ended(), 1);
    assert.equal(
      next.stderr,
      'herald once: nightly: timed out after 1 s waiting for its turn: resident leads nightly',
    );
    assert.ok(!resident.lines.some(({ msg }) => msg === 'cannot join'));
  });
});
