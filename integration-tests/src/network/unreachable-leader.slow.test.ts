/**
 * Follows "Nobody can reach the leader" in docs/TROUBLE.md, with a firewall in front of a leader that renews its lease.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import {
  eventually,
  ownNetwork,
  runHerald,
  startEtcd,
  startHerald,
  type Machine,
  type Program,
} from '@herald/testbed';

const network = ownNetwork();

const heading = 'Nobody can reach the leader';
const page = readFileSync(new URL('../../../docs/TROUBLE.md', import.meta.url), 'utf8');
const [, recipe = ''] =
  new RegExp(`^## ${heading}$.*?^\`\`\`sh\n(.*?)^\`\`\`$`, 'ms').exec(page) ?? [];
const elections = ['payments', 'orders'];

interface Status {
  readonly elections: readonly { readonly leaderId?: string }[];
  readonly electors: readonly { readonly elections: readonly { readonly candidates: number }[] }[];
}

for (const [index, prefix] of ['herald', 'teams/blue'].entries()) {
  test(`P1.11: the manual's recipe replaces an unreachable leader of two elections, below ${prefix}/`, async () => {
    const [far, near] = [
      await network.machine(`far-${index}`),
      await network.machine(`near-${index}`),
    ];
    await using etcd = await startEtcd({ host: network.address });
    const start = (id: string, on: Machine): Program =>
      startHerald(
        [
          ...[
            'elector',
            '--id',
            id,
            '--cluster',
            'prod',
            '--prefix',
            prefix,
            '--etcd',
            etcd.endpoint,
          ],
          ...['--listen', `${on.address}:7400`, '--check', 'off', '--ttl', '20s'],
          ...elections.flatMap((name) => ['--election', `${name}=${on.address}:8080`]),
        ],
        {},
        { on },
      );
    const herald = (...words: readonly string[]) =>
      runHerald([...words, '--join', `${near.address}:7400`, '--timeout', '2s']);
    /** The leader and the number of candidates of each election, as the standby reports them. */
    const until = (leader: string): Promise<unknown> =>
      eventually(`${leader} to lead both elections, with a standby`, async () => {
        const { stdout } = await herald('status', '--json');
        if (stdout === '') return false;
        const status = JSON.parse(stdout) as Status;
        const counts = status.electors.flatMap((each) => each.elections);
        return (
          status.elections.filter(({ leaderId }) => leaderId === leader).length === 2 &&
          counts.length > 0 &&
          counts.every(({ candidates }) => candidates === 2)
        );
      });

    await using leader = start('elector-1', far);
    await leader.logged('leadership started');
    // The standby's id begins with the leader's, which must not confuse the recipe.
    await using standby = start('elector-10', near);
    await until('elector-1');
    const chain = 'type filter hook input priority filter; tcp dport { 7400, 8080 } drop;';
    await far.run('nft', `table inet firewall { chain arriving { ${chain} }; }`);

    if (index === 0) {
      for (const [code, ...words] of [
        ['5', 'status'],
        ['3', 'step-down', 'payments'],
        ['3', 'pause', 'elector-1'],
      ]) {
        await eventually(`herald ${words.join(' ')} to name the recipe`, async () => {
          const { exit, stderr, stdout } = await herald(...words);
          const isNamed = `${stdout}${stderr}`.includes(`etcdctl: see "${heading}"`);
          if (isNamed) assert.equal(exit, Number(code));
          return isNamed;
        });
      }
    }

    const env = { ...process.env, ETCDCTL_ENDPOINTS: etcd.endpoint };
    const script = recipe.replace('election=herald/', `election=${prefix}/`);
    const follow = () => promisify(execFile)('sh', ['-ec', script], { env });
    await follow();
    // The old leader has a key again, so it would lead by now if it could take the lead back.
    await until('elector-10');
    await leader.logged('leadership ended');

    // An operator who repeats the recipe must not depose the successor.
    await follow();
    await until('elector-10');
    assert.deepEqual(standby.loggedSoFar('leadership ended'), []);
  });
}
