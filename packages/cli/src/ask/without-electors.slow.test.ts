/** The commands of an operator who has only crontabs and etcd. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { runCommandLine } from '@herald/program';
import {
  eventually,
  heraldProgram,
  listenOnLoopback,
  runProgram,
  startEtcd,
  startHerald,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { createProgram } from '../program.ts';
import { overGrpc } from './command-io.ts';

/** Without Herald's keys, and without `--insecure`. */
async function herald(...words: readonly string[]) {
  await using command = startHerald(words, { HERALD_INSECURE: '' });
  const exit = await command.ended();
  return { exit, stderr: command.stderr, stdout: command.stdout };
}

const line = ['once', 'nightly', '--insecure', '--schedule', '0 0 1 1 *', '--now'];
const once = (...flags: readonly string[]) => herald(...line, ...flags, '--', 'echo', 'ran');

const ran = { exit: 0, stderr: '', stdout: 'ran' };

/** Runs the command at the end of a message, as a user who pastes it into a shell. */
async function paste(message: string): Promise<string> {
  const [, words] = /: herald ((?:lineage|runs) .*)$/.exec(message) ?? assert.fail(message);
  const shell = ['sh', '-c', `"$0" "$1" ${words}`, process.execPath, heraldProgram()];
  const { exit, stderr, stdout } = await runProgram(shell, { env: {} });
  assert.equal(exit, 0, stderr);
  return stdout;
}

describe('with crontabs alone', { concurrency: 2 }, () => {
  test('P2.4: after a restore, once fails at once, and the commands in its messages work', async (t) => {
    await using folder = await temporaryFolder('herald-crontab');
    await using etcd = await startEtcd();
    await etcd.admitOnly({ username: 'cron', password: 'secret' }, 'teams/shop/');
    const password = join(folder.path, "cron's password");
    await writeFile(password, 'secret');
    const silent = createServer((socket) => socket.on('error', () => undefined).resume());
    t.after(() => silent.close());
    const ports = [await listenOnLoopback(silent), ...(await takeFreePorts(1))];
    const there = [
      ...['--etcd', [...ports.map((port) => `http://127.0.0.1:${port}`), etcd.endpoint].join()],
      ...['--prefix', 'teams', '--cluster', 'shop'],
      ...['--etcd-username', 'cron', '--etcd-password-file', password],
    ];
    assert.deepEqual(await once(...there), ran);
    assert.match((await herald('lineage', 'raise', ...there, '--yes')).stdout, /nothing wrong/);
    await etcd.restore(await etcd.snapshot());

    assert.match((await herald('lineage', 'raise', ...there)).stdout, /from a backup.*With --yes/s);
    const refused = await once(...there, '--wait', '1h');
    assert.deepEqual([refused.exit, refused.stdout], [1, '']);
    assert.match(refused.stderr, /^herald once: nightly was not run: .* from a backup/);
    assert.match(await etcd.ctl('get', 'teams/shop/.lineage'), /"lost":/);
    const logged = await once(...there, '--log-level', 'debug');
    assert.doesNotMatch(logged.stderr, /\.invalid|--elector/);
    assert.match(await paste(refused.stderr), /raised to lineage \d{8}/);
    assert.match(await paste(refused.stderr), /nothing was changed/);
    assert.deepEqual(await once(...there), ran);

    await herald('runs', 'nightly', '--hold', ...there);
    await paste((await once(...there)).stderr);
    assert.deepEqual(await once(...there), ran);
    const typo = await herald('history', 'nihgtly', ...there);
    assert.match(typo.stderr, /The known elections are: nightly$/);
  });

  test('a run that a restore cuts off names that cause', async () => {
    await using etcd = await startEtcd();
    const flags = ['--schedule', '0 0 1 1 *', '--ttl', '2m', '--etcd', etcd.endpoint];
    const command = ['sh', '-c', 'echo begun; exec sleep 600'];
    await using running = startHerald(['once', 'nightly', ...flags, '--', ...command]);
    await eventually('the run to begin', () => running.stdout === 'begun');
    await etcd.restore(await etcd.snapshot());
    assert.equal(await running.ended(), 1);
    assert.match(running.stderr, /cut off\. etcd's history was lost: .* lineage raise --etcd /);
  });

  test('P2.4: a restored copy among the endpoints stops no job, and is not raised', async () => {
    await using etcd = await startEtcd();
    await using copy = await startEtcd();
    // These raise the surplus in the mark above that of a restored etcd.
    for (let count = 0; count < 20; count++) await etcd.ctl('alarm', 'list');
    assert.deepEqual(await once('--etcd', etcd.endpoint), ran);
    await copy.restore(await etcd.snapshot());
    const both = ['--etcd', `${copy.endpoint},${etcd.endpoint}`];
    const words = ['once', 'nightly', '--schedule', '0 0 1 1 *', '--now', ...both, '--', 'true'];
    await using atCopyFirst = startHerald(words, {
      NODE_OPTIONS: '--import=data:text/javascript,Math.random=()=>0',
    });
    assert.deepEqual([await atCopyFirst.ended(), atCopyFirst.stderr], [0, '']);
    const raise = await herald('lineage', 'raise', ...both, '--yes');
    assert.deepEqual([raise.exit, raise.stdout], [1, '']);
    assert.match(raise.stderr, /belong to different clusters/);
  });

  test('a raise in etcd writes nothing under a wrong prefix, and passes by no elector', async () => {
    await using etcd = await startEtcd();
    const raise = ['lineage', 'raise', '--yes'];
    const there = ['--etcd', etcd.endpoint];
    assert.match((await herald(...raise, ...there)).stderr, /no key herald\/default\/\.lineage/);
    assert.deepEqual(await etcd.keys('herald/'), []);

    await etcd.ctl('put', 'herald/default/.lineage', 'restored');
    await etcd.ctl('put', 'herald/default/.history/payments', '{}');
    assert.match((await herald(...raise, ...there)).stderr, /electors have led .* --alone/);
    assert.equal((await herald(...raise, ...there, '--elector', '127.0.0.1:1')).exit, 2);

    // An elector that is down may know of a loss that etcd does not show.
    const transport = () => assert.fail('an elector is asked');
    const io = { ...overGrpc, openPorts: () => Promise.resolve([]), transport };
    for (const variable of [etcd.endpoint, 'no URL']) {
      let text = '';
      const print = (more: string): void => void (text += more);
      await runCommandLine(createProgram(io), {
        argv: [...raise, '--alone'],
        env: { HERALD_ETCD: variable, HERALD_INSECURE: 'true' },
        print,
        note: print,
        signal: new AbortController().signal,
      });
      assert.match(text, /an elector is asked/);
    }
  });
});
