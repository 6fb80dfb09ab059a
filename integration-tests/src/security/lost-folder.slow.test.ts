/** Follows "A folder was lost" in docs/CERTIFICATES.md, while a client calls the leader without a pause. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { createClient } from '@herald/client';
import { createElector, leaderGuard } from '@herald/elector';
import {
  foundCluster,
  eventually,
  heraldProgram,
  listenOnLoopback,
  patienceMs,
  portOf,
  runHerald,
  startEtcd,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { KeyFiles, keyPathsIn, parseSigningKey, partyPathsIn } from '@herald/wire';

const page = readFileSync(new URL('../../../docs/CERTIFICATES.md', import.meta.url), 'utf8');
const [, recipe = ''] = page.split('## A folder was lost');
const [, script = ''] = /```sh run[^\n]*\n(.*?)```/s.exec(recipe) ?? [];
const copiedFolders = Array.from(recipe.matchAll(/^\d\. Copy `(.+?)`/gm), ([, name = '']) => name);

test('the recipe for a lost folder fails no call, and shuts that folder out', async () => {
  await using root = await temporaryFolder('herald-lost');
  const at = (...names: string[]): string => join(root.path, ...names);
  const shell = (commands: string) =>
    promisify(execFile)('sh', ['-ec', `herald() { "$NODE" "$HERALD" "$@"; }\n${commands}`], {
      cwd: root.path,
      env: { PATH: process.env['PATH'], NODE: process.execPath, HERALD: heraldProgram() },
    });
  await shell(
    'herald certs --cluster prod --out keys --etcd etcd-1; cp -r keys machines; cp -r keys lost',
  );

  const etcdFiles = (folder: string) => {
    const file = (name: string): string => at(folder, 'elector', name);
    return { ca: file('etcd-ca.pem'), cert: file('etcd.pem'), key: file('etcd.key') };
  };
  const ofEtcd = (name: string): string => at('machines', 'etcd-1', name);
  const server = { ca: ofEtcd('ca.pem'), cert: ofEtcd('cert.pem'), key: ofEtcd('cert.key') };
  await using etcd = await startEtcd({ tls: { server, client: etcdFiles('machines') } });
  await foundCluster(etcd, 'prod');

  // As in `herald elector`, whose metric `herald_reloads_total` shows `reloads`.
  const open = (holder: string): KeyFiles => {
    const folder = at('machines', holder);
    const isElector = holder === 'elector';
    const party = partyPathsIn(keyPathsIn(folder), folder, isElector);
    return new KeyFiles({ party, etcd: isElector ? etcdFiles('machines') : undefined });
  };
  const addresses = (await takeFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const startCopy = async (listen: string) => {
    const keys = open('elector');
    const service = createServer();
    await listenOnLoopback(service);
    const elector = await createElector({
      elections: { payments: `127.0.0.1:${portOf(service)}` },
      etcd: { endpoints: etcd.endpoints, tls: () => keys.etcd, waitMs: patienceMs },
      listen,
      ttlSeconds: 20,
      handleSignals: false,
      tls: keys.tls,
      trustedKeys: keys.trust,
      signingKey: keys.signer,
    });
    const guarded = leaderGuard(elector, 'payments').middleware();
    service.on('request', (request, response) => {
      guarded(request, response, () => response.end('paid'));
    });
    const stop = async (): Promise<void> => {
      await elector.close({ graceful: true });
      service.close();
      keys[Symbol.dispose]();
    };
    return { elector, keys, stop };
  };
  await using fleet = {
    copies: await Promise.all(addresses.map(startCopy)),
    async [Symbol.asyncDispose](): Promise<void> {
      await Promise.all(this.copies.map(({ stop }) => stop()));
    },
  };
  const { copies } = fleet;
  const status = (folder: string) =>
    runHerald(
      ['status', '--keys', at(folder, 'operator'), '--join', addresses[0] ?? '', '--timeout', '5s'],
      { HERALD_INSECURE: 'false' },
    );
  const untilWell = () =>
    eventually('all to be well', async () => (await status('machines')).exit === 0);
  await untilWell();

  using clientKeys = open('client');
  const { tls, trust: trustedKeys } = clientKeys;
  await using client = createClient({ seeds: addresses, election: 'payments', tls, trustedKeys });
  const outcomes = new Map<string, number>();
  const calling = new AbortController();
  const load = (async () => {
    while (!calling.signal.aborted) {
      const signal = AbortSignal.timeout(patienceMs);
      const outcome = await client
        .fetch('/', { method: 'POST', signal })
        .then((answer) => answer.text(), String);
      outcomes.set(outcome, 1 + (outcomes.get(outcome) ?? 0));
      await sleep(10);
    }
  })();

  try {
    await shell(script.replace(/--etcd .*/, '--etcd etcd-1'));
    assert.deepEqual(copiedFolders, ['step-1', 'step-2', 'new-keys']);
    for (const folder of copiedFolders) {
      const holders = [clientKeys, ...copies.map(({ keys }) => keys)];
      const before = holders.map(({ reloads }) => reloads.replaced);
      cpSync(at(folder), at('machines'), { recursive: true });
      await eventually(`all to read ${folder}`, () =>
        holders.every(({ reloads }, index) => reloads.replaced > (before[index] ?? 0)),
      );
      await etcd.stop();
      await etcd.resume();
      await untilWell();
    }
    for (const [index, address] of addresses.entries()) {
      await copies[index]?.stop();
      copies[index] = await startCopy(address);
      await untilWell();
    }
  } finally {
    calling.abort();
    await load;
  }
  assert.deepEqual([...outcomes.keys()], ['paid']);

  const newCa = readFileSync(at('new-keys', 'client', 'ca.pem'), 'utf8');
  const oldKeyId = parseSigningKey(
    readFileSync(at('lost', 'elector', 'signing.key'), 'utf8'),
  ).keyId;
  assert.ok(copies.every(({ keys }) => keys.trust?.keyIds.includes(oldKeyId) === false));
  // Its holder trusts the new CAs, which are no secret, so only the other end can refuse it.
  appendFileSync(at('lost', 'operator', 'ca.pem'), newCa);
  appendFileSync(etcdFiles('lost').ca, readFileSync(server.ca));
  assert.match((await status('lost')).stderr, /refuses our certificate/);
  const returning = createElector({
    keys: at('lost', 'elector'),
    elections: ['payments'],
    etcd: { endpoints: etcd.endpoints, waitMs: 2_000 },
    listen: '127.0.0.1:0',
    handleSignals: false,
  });
  await assert.rejects(
    returning.then((elector) => elector.close()),
    { code: /^ETCD_/ },
  );
});
