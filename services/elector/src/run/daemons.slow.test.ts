/** Real servers that become daemons by default, and overwrite their environment. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually, processRuns, takeFreePorts, temporaryFolder } from '@herald/testbed';
import { skip as notLinux } from '../test-support/run-scene.ts';
import { CommandGroup } from './command-group.ts';

for (const [program, words] of [
  ['nginx', '-p "$0" -e stderr -c nginx.conf'],
  ['redis-server', '--port "$1" --bind 127.0.0.1 --save "" --daemonize yes --pidfile "$0/pid"'],
] as const) {
  const isInstalled = spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;
  const skip = notLinux || (!isInstalled && `${program} is not installed`);
  test(`P1.10: ${program} as a daemon ends with its command`, { skip }, async (t) => {
    await using folder = await temporaryFolder('herald-daemon');
    writeFileSync(join(folder.path, 'nginx.conf'), 'pid pid; events {}');
    const [port] = await takeFreePorts(1);
    const command = ['sh', '-c', `${program} ${words}`, folder.path, String(port)];
    const group = await CommandGroup.create(
      command,
      {},
      { stopTimeoutMs: 60_000, endsDaemons: true },
    );
    t.after(() => group.kill());
    group.begin();
    const pid = await eventually(
      'its id',
      () => Number(spawnSync('cat', [join(folder.path, 'pid')]).stdout) || undefined,
    );
    await group.ended;
    assert.deepEqual([await processRuns(pid), group.wasDaemon], [false, true]);
  });
}
