/** Follows "Two members have the same id" in docs/TROUBLE.md, with a key folder that names its elector. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  foundCluster,
  eventually,
  runHerald,
  startEtcd,
  startHerald,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';

const page = readFileSync(new URL('../../../docs/TROUBLE.md', import.meta.url), 'utf8');
const secured = { HERALD_INSECURE: 'false' };

test('the remedy for a copied key folder makes the cluster well', async () => {
  await using keys = await temporaryFolder('herald-copied');
  await using etcd = await startEtcd();
  await foundCluster(etcd, 'prod');
  const certs = async (...words: string[]): Promise<void> => {
    const made = await runHerald([...words, '--cluster', 'prod', '--out', keys.path]);
    assert.equal(made.exit, 0, made.stderr);
  };
  const [first = '', second = ''] = (await takeFreePorts(2)).map((port) => `127.0.0.1:${port}`);
  const as = (holder: string): string[] => ['--keys', join(keys.path, holder), '--join', first];
  const campaign = ['elector', '--election', 'a', '--etcd', etcd.endpoint, '--ttl', '20s'];
  const start = (holder: string, listen: string) =>
    startHerald([...campaign, ...as(holder), '--listen', listen], secured);
  const untilStatus = (text: RegExp) =>
    eventually(`herald status to print ${text.source}`, async () =>
      text.test((await runHerald(['status', ...as('client')], secured)).stdout),
    );

  await certs('certs', '--elector', 'one');
  await using original = start('one', first);
  await original.logged('leadership started');
  await using copy = start('one', second);
  await untilStatus(/the id one.*\n.*other --keys \(keys\) if its certificate names the id/);

  const [, remedy = ''] = /copied twice.*?`herald (.*?)`/s.exec(page) ?? [];
  await certs(...remedy.replace('NAME', 'two').split(' '));
  await copy.stop();
  await using cured = start('two', second);
  await untilStatus(/^two +standby[^]*All is well/m);
  assert.ok(cured.isRunning);
});
