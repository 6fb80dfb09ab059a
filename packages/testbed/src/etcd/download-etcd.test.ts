import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import { dirname, join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { run } from '../program/run.ts';
import { temporaryFolder } from '../program/temporary-folder.ts';
import { releaseArchive } from './download-etcd.ts';
import { cacheFolder } from './etcd-cache.ts';
import { findEtcd, putEtcdOnPath } from './find-etcd.ts';
import { listenOnLoopback, portOf } from '../network/listen.ts';

const { file, folder } = releaseArchive(process.platform, process.arch);

async function putScript(path: string, script: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}

async function putPrograms(into: string, version: string): Promise<void> {
  await putScript(join(into, 'etcd'), `echo "etcd Version: ${version}"`);
  await putScript(join(into, 'etcdctl'), `echo "etcdctl version: ${version}"`);
}

/** A machine without etcd, apt and Docker, and a local server with a release of etcd 3.6.0. */
async function freshMachine(t: TestContext) {
  const temporary = await temporaryFolder('herald-machine');
  t.after(() => temporary[Symbol.asyncDispose]());
  const root = temporary.path;
  const bin = join(root, 'bin');
  await mkdir(bin);
  const tools = await run({}, 'sh', '-c', 'for x in sh tar gzip unzip; do command -v $x; done; :');
  for (const path of tools.trim().split('\n')) {
    await symlink(path, join(bin, path.slice(path.lastIndexOf('/'))));
  }
  await putPrograms(join(root, folder), '3.6.0');
  if (file.endsWith('.zip')) await run({ cwd: root }, 'zip', '-qr', file, folder);
  else await run({ cwd: root }, 'tar', '-czf', file, folder);
  const archive = await readFile(join(root, file));
  const sum = createHash('sha256').update(archive).digest('hex');
  const release = {
    requests: 0,
    sums: `${'0'.repeat(64)}  another.zip\n${sum}  ${file}\n`,
    send: (response: ServerResponse): unknown => response.end(archive),
  };
  const server = createServer(({ url }, response) => {
    release.requests++;
    if (url === '/SHA256SUMS') response.end(release.sums);
    else if (url === `/${file}`) release.send(response);
    else response.writeHead(404).end();
  });
  await listenOnLoopback(server);
  t.after(() => {
    server.close().closeAllConnections();
  });
  const releaseUrl = `http://127.0.0.1:${portOf(server)}`;
  const env = { PATH: bin, HOME: join(root, 'a home') };
  const cache = cacheFolder(env) ?? '';
  const find = (signal?: AbortSignal) => findEtcd(env, { releaseUrl, signal });
  const cached = (version: string) => ({ kind: 'binary', path: join(cache, 'etcd'), version });

  /**
   * Installs a fake apt that has no package lists until they are updated, and can write them only
   * where it is told to.
   */
  const putApt = async (version: string): Promise<void> => {
    await putPrograms(join(root, 'package/usr/bin'), version);
    await putScript(join(bin, 'dpkg'), `[ "$1" = -x ] && /bin/cp -R '${root}/package' "$3"`);
    await putScript(
      join(bin, 'apt-get'),
      `for word; do case $word in Dir::State::Lists=*) lists=\${word#*=};; esac; done
      case $1 in
        --version) ;;
        update) : >"\${lists:?}/Packages"; echo 'E: another source is broken' >&2; exit 100;;
        download) [ -e "\${lists:?}/Packages" ] && : >etcd.deb;;
        *) exit 100;;
      esac`,
    );
  };
  return { archive, bin, cache, cached, env, find, putApt, release, releaseUrl };
}

describe('a machine without etcd', () => {
  it("gets the distribution's packages before a release or a Docker image", async (t) => {
    const { bin, cache, cached, find, putApt, release } = await freshMachine(t);
    await putApt('3.4.30');
    await putScript(join(bin, 'docker'), 'exit 0');
    assert.deepEqual(await find(), cached('3.4.30'));
    assert.deepEqual(await readdir(cache), ['etcd', 'etcdctl']);
    assert.equal(release.requests, 0);
  });

  it("gets etcd's release if the packages are too old, and downloads it once", async (t) => {
    const { cached, find, putApt, release } = await freshMachine(t);
    await putApt('3.3.25');
    assert.deepEqual([await find(), await find()], [cached('3.6.0'), cached('3.6.0')]);
    assert.equal(release.requests, 2);
  });

  it('rejects an archive whose checksum is wrong or not listed', async (t) => {
    const { cache, find, release } = await freshMachine(t);
    release.sums = `${'1'.repeat(64)}  ${file}\n`;
    await assert.rejects(find(), { code: 'unavailable', message: /checksum \w{64}, not 1{64}/ });
    release.sums = '';
    await assert.rejects(find(), { code: 'unavailable', message: /SHA256SUMS does not list/ });
    assert.deepEqual(await readdir(cache), []);
  });

  it('keeps nothing of a download that breaks off or is interrupted', async (t) => {
    const { archive, cache, cached, find, release } = await freshMachine(t);
    const [whole, start] = [release.send, archive.subarray(0, 50)];
    release.send = (response) => response.write(start, () => response.destroy());
    await assert.rejects(find(), { code: 'unavailable', message: /release: http:/ });
    const interruption = new AbortController();
    release.send = (response) =>
      response.write(start, () => {
        interruption.abort();
      });
    await assert.rejects(find(interruption.signal), { name: 'AbortError' });
    assert.deepEqual(await readdir(cache), []);
    release.send = whole;
    assert.deepEqual(await find(), cached('3.6.0'));
  });

  it('is told that a failed download did not use its proxy, and what to do instead', async (t) => {
    const { env, release, releaseUrl } = await freshMachine(t);
    release.send = (response) => response.writeHead(403).end();
    const errorWith = (variables: NodeJS.ProcessEnv): Promise<string> =>
      findEtcd({ ...env, ...variables }, { releaseUrl }).then(() => 'found', String);
    const proxy = 'http://user:secret@127.0.0.1:1';
    const error = await errorWith({ HTTPS_PROXY: proxy, all_proxy: proxy, http_proxy: '' });
    assert.match(
      error,
      /status 403\. This download does not use the proxy in HTTPS_PROXY, all_proxy\./,
    );
    assert.match(error, /with curl and put etcd and etcdctl on the PATH\n.*brew install etcd/s);
    assert.doesNotMatch(error, /secret/);
    assert.match(await errorWith({ NO_PROXY: 'localhost' }), /status 403\n/);
  });

  it('lets several set-ups repair a damaged cache at once', async (t) => {
    const { archive, cache, cached, find, release } = await freshMachine(t);
    await putScript(join(cache, 'etcd'), 'exit 1');
    const waiting: ServerResponse[] = [];
    release.send = (response) =>
      waiting.push(response) === 3 && waiting.map((each) => each.end(archive));
    for (const found of await Promise.all([find(), find(), find()])) {
      assert.deepEqual(found, cached('3.6.0'));
    }
    assert.deepEqual(await readdir(cache), ['etcd', 'etcdctl']);
  });

  it('starts the cached programs by name, unless those on the PATH are recent enough', async (t) => {
    const { bin, cache, env } = await freshMachine(t);
    await putPrograms(cache, '3.6.0');
    for (const [installed, used] of Object.entries({ '3.5.21': '3.5.21', '3.3.25': '3.6.0' })) {
      await putPrograms(bin, installed);
      await putEtcdOnPath(env);
      assert.equal(await run({ env }, 'etcdctl', 'version'), `etcdctl version: ${used}\n`);
    }
  });

  it('asks for the archive of its platform, and names the supported ones on Windows', () => {
    assert.match(releaseArchive('linux', 'x64').file, /^etcd-v[\d.]+-linux-amd64\.tar\.gz$/);
    assert.match(releaseArchive('darwin', 'arm64').file, /^etcd-v[\d.]+-darwin-arm64\.zip$/);
    assert.throws(() => releaseArchive('win32', 'x64'), /Linux, macOS and WSL/);
  });
});
