/** `--stop-signal`, with a real nginx and with a script that names the signals of its processes. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  accepts,
  eventually,
  listenOnLoopback,
  portOf,
  runHerald,
  startHerald,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { guardianOf, RunScene, skip } from '../test-support/run-scene.ts';

const noNginx = spawnSync('nginx', ['-v']).status !== 0 && 'nginx is not installed';

const nginxFile = (port: number, upstream: number): string => `daemon off; pid nginx.pid; events {}
  http {
    access_log off;
    ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((each) => `${each}_temp_path ${each};`).join(' ')}
    server { listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${upstream}; } }
  }`;

/** A main process and its child, which each print their first signal and end. */
const family = [
  'perl',
  '-e',
  `$| = 1;
   $SIG{$_} = sub { print "$who got $_[0]\\n"; exit } for qw(INT TERM);
   $who = fork ? "main" : "child";
   print "$who runs\\n";
   sleep 1 while 1`,
];

describe('--stop-signal', { skip, concurrency: 3 }, () => {
  let scene: RunScene;
  before(async () => {
    scene = await RunScene.start();
  });
  after(() => scene[Symbol.asyncDispose]());

  for (const [signal, event] of [
    ['SIGTERM', 'a deployment'],
    ['SIGKILL', 'a crash of "herald run"'],
  ] as const) {
    test(
      `in ${event}, nginx finishes its calls before the next copy leads`,
      { skip: noNginx },
      async (t) => {
        await using folder = await temporaryFolder('herald-nginx');
        const upstream = createServer();
        await listenOnLoopback(upstream);
        t.after(() => upstream.close());
        const [port = 0] = await takeFreePorts(1);
        chmodSync(folder.path, 0o755);
        writeFileSync(join(folder.path, 'nginx.conf'), nginxFile(port, portOf(upstream)));
        const { inLine, run, runOther } = scene.newElection(['sh', '-c', 'exec sleep 600']);
        // The scene appends a path to each command, which `-e` takes as the error log.
        const nginx = ['nginx', '-p', folder.path, '-c', 'nginx.conf', '-e'];
        await using first = runOther(
          nginx,
          'a',
          '--stop-signal',
          'SIGQUIT',
          '--stop-timeout',
          '1m',
          '--ttl',
          '10m',
        );
        await eventually('nginx', () => accepts('127.0.0.1', port));
        await using next = run('b');
        await inLine(2);
        const answer = fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } });
        const [, response] = (await once(upstream, 'request')) as [IncomingMessage, ServerResponse];

        // A service manager sends the stop signal to the guardian too.
        const guardian = await eventually('the guardian', () => guardianOf(first));
        process.kill(guardian, 'SIGQUIT');
        first.signal(signal);
        await eventually(
          'nginx to close its port',
          async () => !(await accepts('127.0.0.1', port)),
        );
        assert.deepEqual(next.loggedSoFar('leadership started'), []);
        response.end('paid');
        assert.equal(await (await answer).text(), 'paid');
        await next.logged('leadership started');
      },
    );

    for (const [mode, ofChild] of [
      ['all', 'INT'],
      ['mixed', 'TERM'],
    ] as const) {
      test(`in ${event} with --kill-mode ${mode}, a child gets SIG${ofChild}`, async () => {
        const options = ['--stop-signal', 'INT', '--kill-mode', mode, '--ttl', '10m'];
        await using leader = scene.newElection(family).run('a', ...options);
        await Promise.all([leader.logged('main runs'), leader.logged('child runs')]);
        leader.signal(signal);
        const printed = (): string[] => leader.stdout.match(/^\w+ got \w+/gm) ?? [];
        await eventually('both signals', () => printed().length === 2);
        assert.deepEqual(printed().sort(), [`child got ${ofChild}`, 'main got INT']);
      });
    }
  }

  test('stops the run of "herald once" too', async () => {
    await using job = startHerald([
      ...['once', 'report', '--etcd', scene.etcd.endpoint, '--now', '--schedule', '0 3 * * *'],
      ...['--stop-signal', '2', '--finish-timeout', '0s', '--', ...family],
    ]);
    await Promise.all([job.logged('main runs'), job.logged('child runs')]);
    job.signal('SIGTERM');
    await eventually('the signal', () => job.stdout.includes('main got INT'));
  });

  for (const words of [['SIGKILL'], ['SIGSTOP'], ['SIGNONE'], ['USR2', '--standby', 'SIGUSR2']]) {
    test(`refuses ${words.join(' ')}`, async () => {
      const { exit, stderr } = await runHerald([
        'run',
        '--election',
        'a',
        '--stop-signal',
        ...words,
        '--',
        'true',
      ]);
      assert.equal(exit, 2);
      assert.match(stderr, /--stop-signal: must (not )?be/);
    });
  }
});
