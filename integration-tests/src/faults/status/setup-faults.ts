/** Mistakes in setting a cluster up, after which every process runs. Each row has a small cluster of its own. */
import assert from 'node:assert/strict';
import { limits } from '@herald/core';
import { eventually, runHerald, startHerald } from '@herald/testbed';
import type { Program } from '@herald/testbed';
import type { LastingFault, Scene } from './lasting-fault.ts';

export const setupFaults: readonly LastingFault[] = [
  {
    id: 'too-many-elections',
    fault: 'two electors have 1,025 elections between them',
    cause: /^the cluster has 1025 elections, and a member holds 1024/,
    make: async (scene) => {
      const names = Array.from({ length: limits.electionsMax }, (_, index) => `e${index}`);
      const elector = ['elector', ...onEtcd(scene, 'crowded'), '--check', 'off'];
      const many = await start(scene, [...elector, '--id', 'many', '--election', names.join()]);
      const last = ['leader', '--join', many.address, '--election', names.at(-1) ?? ''];
      await eventually('the leaders', async () => (await runHerald(last)).exit === 0);
      const join = ['--join', many.address];
      const more = await start(scene, [...elector, '--id', 'more', '--election', 'more', ...join]);
      await more.program.logged('too many elections: this member cannot name the leader of one');
      return ['--insecure', '--timeout', '10s', ...join];
    },
  },
  {
    id: 'hold-ignored',
    fault: 'an elector of an earlier build becomes a candidate for a job that is held',
    cause: /^the job of yearly is held, but old has an earlier version/,
    make: async (scene) => {
      const { etcd } = scene.cluster;
      const job = [
        '--id',
        'new',
        '--election',
        'yearly',
        '--schedule',
        '@yearly',
        '--log-level',
        'info',
      ];
      const { address, program } = await start(
        scene,
        ['run', ...onEtcd(scene, 'held'), ...job],
        ['--', 'true'],
      );
      await program.logged('waiting for the next run');
      const runs = ['runs', '--join', address];
      assert.equal((await runHerald([...runs, 'yearly', '--hold'])).exit, 0);
      // An earlier build writes the same value, without this field.
      const [own] = await etcd.keys('herald/held/yearly/');
      const { takesOrders, ...fields } = JSON.parse(own?.value ?? '') as Record<string, unknown>;
      assert.equal(takesOrders, true);
      const value = JSON.stringify({ ...fields, id: 'old', electorAddress: '127.0.0.1:1' });
      const [lease = ''] = /[\da-f]{8,}/.exec(await etcd.ctl('lease', 'grant', '600')) ?? [];
      await etcd.ctl('put', `--lease=${lease}`, `herald/held/yearly/${lease}`, value);
      const listed = await runHerald(runs);
      assert.match(listed.stdout, /held by .*, but old runs an earlier version and ignores that/);
      assert.equal(listed.exit, 5);
      return ['--insecure', '--join', address];
    },
  },
  {
    id: 'clones',
    fault: 'two nodes have one id',
    cause: /^two members have the id clone, at \S+ and \S+:/,
    make: async (scene) => {
      const { address } = await start(scene, ['node', '--id', 'seed']);
      const clone = ['node', '--id', 'clone', '--join', address];
      await Promise.all([start(scene, clone), start(scene, clone)]);
      return ['--insecure', '--join', address];
    },
  },
];

function onEtcd({ cluster }: Scene, name: string): readonly string[] {
  return ['--etcd', cluster.etcd.endpoints.join(), '--cluster', name, '--ttl', '60s'];
}

/** Starts a member in plain text, which ends with the row. */
async function start(
  { undo }: Scene,
  words: readonly string[],
  command: readonly string[] = [],
): Promise<{ readonly program: Program; readonly address: string }> {
  const program = startHerald([...words, '--listen', '127.0.0.1:0', ...command]);
  undo(() => program.kill());
  const ready = await program.logged(words[0] === 'node' ? 'node ready' : 'elector ready');
  return { program, address: String(ready['address']) };
}
