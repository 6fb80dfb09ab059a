import assert from 'node:assert/strict';
import { symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, describe, it } from 'node:test';
import { findEtcd } from './find-etcd.ts';
import { startEtcd } from './etcd-server.ts';
import { temporaryFolder } from '../program/temporary-folder.ts';

/** The only folder on the PATH, so that the test decides which programs exist. */
let folder: string;
let env: NodeJS.ProcessEnv;

beforeEach(async () => {
  folder = (await temporaryFolder('herald-path')).path;
  env = { PATH: folder };
  await symlink('/bin/sh', join(folder, 'sh'));
});

function putCommand(name: string, script: string): Promise<void> {
  return writeFile(join(folder, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

function putEtcd(version: string): Promise<void> {
  return putCommand('etcd', `echo "etcd Version: ${version}"`);
}

describe('the etcd that is found', () => {
  it('is the one that HERALD_ETCD names, with no fallback if that cannot be used', async () => {
    await putEtcd('3.5.0');
    const named = { ...env, HERALD_ETCD: 'http://127.0.0.1:2' };
    await assert.rejects(findEtcd(named), {
      code: 'unavailable',
      message: /127\.0\.0\.1:2 cannot be used.*HERALD_ETCD/,
    });
    const wrong = { ...env, HERALD_ETCD: '127.0.0.1:1' };
    await assert.rejects(findEtcd(wrong), { code: 'bad-input', message: /got 127\.0\.0\.1:1/ });
    await using running = await startEtcd();
    const url = running.endpoints[0] ?? '';
    assert.deepEqual(await findEtcd({ ...env, HERALD_ETCD: url }), {
      kind: 'external',
      endpoints: [url],
      version: running.version,
    });
  });

  it('is the program on the PATH, in preference to any download', async () => {
    await putEtcd('3.5.21');
    await putCommand('docker', 'exit 0');
    const path = join(folder, 'etcd');
    assert.deepEqual(await findEtcd(env), { kind: 'binary', path, version: '3.5.21' });
  });

  it('is a Docker image if the installed etcd is too old and nothing can be downloaded', async () => {
    const log: string[] = [];
    await putEtcd('3.3.25');
    await putCommand('docker', 'exit 0');
    const search = { ...env, ETCD_IMAGE: 'example/etcd:1' };
    const found = await findEtcd(search, { log: (line) => log.push(line) });
    assert.deepEqual(found, { kind: 'docker', image: 'example/etcd:1' });
    assert.match(log.join('\n'), /fetching the Docker image example\/etcd:1/);
  });

  it('is never a container for tests, which also need etcdctl', async () => {
    await putEtcd('3.5.21');
    await putCommand('docker', 'exit 0');
    const programs = { programs: true };
    await assert.rejects(findEtcd(env, programs), { message: /there is no etcdctl/ });
    await putCommand('etcdctl', 'exit 0');
    assert.equal((await findEtcd(env, programs)).kind, 'binary');
  });

  it('is an error with every reason and installation advice if there is none', async () => {
    await assert.rejects(findEtcd(env), (error: Error & { code?: string }) => {
      assert.equal(error.code, 'unavailable');
      for (const text of [
        'no etcd',
        'XDG_CACHE_HOME',
        'no docker',
        'apt-get install',
        'brew install',
      ]) {
        assert.ok(error.message.includes(text), `${text} in:\n${error.message}`);
      }
      return true;
    });
  });
});
