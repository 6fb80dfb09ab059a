import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TlsKeeper } from '@herald/client';
import type { ClientChoice } from '../ask/command-io.ts';
import { clusterOf, leading, run } from '../test-support/memory-cluster.ts';
import { pasteable } from './pasteable.ts';

function printed(
  remedy: string,
  flags: readonly string[],
  options: object,
  role = 'operator',
): string | undefined {
  const problems = [{ problem: '', remedy }];
  const verdict = { kind: 'problem', problems, warnings: [], infos: [] } as const;
  const invocation = {
    connection: { tls: { identity: { role } } as unknown as TlsKeeper },
    flags: new Set(flags),
    options: { join: [], addressMap: {}, ...options } as unknown as ClientChoice,
  };
  return pasteable(verdict, invocation).problems[0]?.remedy;
}

test('the flags follow each command that asks this cluster from here', () => {
  // `+` stands for all flags, and `~` for those that name no member.
  for (const marked of [
    'to see each cause: herald history a.b+',
    'to find it: herald convergence --election a.b+. If that names none, ask again',
    'continue: herald lineage raise --elector [::1]:7400 --yes+; if not, correct --etcd',
    "ask that group alone: herald status --join 'a b:1'~",
    'else: herald runs a --forget+; check: herald runs a+',
    'repair their network ("herald members+" has the addresses). Or: herald status --lost-for 1s+',
    'to find the cause: herald doctor --join b:1~. If callers cannot reach it, stop it',
    'check etcd from the machine of an elector: herald doctor --etcd URL --keys FOLDER. Give it more',
    'renew it with herald certs, or restart that herald run',
    'the check said that herald status had no answer for it',
  ]) {
    const options = { join: ['n:1'], insecure: true };
    assert.equal(
      printed(marked.replaceAll(/[+~]/g, ''), ['--join', '--insecure'], options),
      marked.replaceAll('+', ' --join n:1~').replaceAll('~', ' --insecure'),
    );
  }
});

test('paths are quoted, and options from variables are left out', () => {
  const options = {
    keys: 'my keys/$a',
    tlsKey: 'k.pem',
    tlsCa: 'ca.pem',
    addressMap: { 'a:1': 'b:2' },
  };
  assert.equal(
    printed('herald resume b', ['--keys', '--tls-key', '--address-map'], options),
    "herald resume b --address-map 'a:1=b:2' --keys 'my keys/$a' --tls-key k.pem",
  );
});

test('an order carries keys only if they may give it, and a question always does', () => {
  const flags = ['--join', '--keys', '--tls-ca'];
  const options = { join: ['n:1'], keys: 'k', tlsCa: 'ca' };
  for (const role of ['elector', 'node', 'client', 'operator']) {
    const keys = ' --keys k --tls-ca ca';
    for (const order of [
      'resume b',
      'pause b',
      'step-down a',
      'lineage raise --yes',
      'runs a --forget',
    ])
      assert.equal(
        printed(`herald ${order}`, flags, options, role),
        `herald ${order} --join n:1${role === 'operator' ? keys : ''}`,
      );
    assert.equal(printed('herald runs a', flags, options, role), `herald runs a --join n:1${keys}`);
  }
});

test('a member that a command names is the one that status has dialled', () => {
  const options = { addressMap: { 'a:1': 'b:2' } };
  for (const command of [
    'herald lineage raise --elector ADDRESS --yes',
    'herald doctor --join ADDRESS',
  ])
    assert.equal(
      printed(command.replace('ADDRESS', 'a:1'), [], options),
      command.replace('ADDRESS', 'b:2'),
    );
});

test('status and top print the flags, and JSON has none', async () => {
  const c = clusterOf({ 'elector-a': leading, 'elector-b': { state: 'paused' } });
  const words = ['status', '--join', 'node-1:1', '--insecure'];
  assert.match(
    (await run(c, words)).stdout,
    /herald resume elector-b --join node-1:1 --insecure\n/,
  );
  assert.match((await run(c, [...words, '--json'])).stdout, /herald resume elector-b"/);
  const failedJob = clusterOf({ 'elector-a': { ...leading, jobInMs: 3_600_000 } });
  const top = await run(failedJob, ['top', ...words.slice(1)], (_text, end) => end());
  assert.match(top.stdout, /herald runs payments --join node-1:1 --insecure/);
});
