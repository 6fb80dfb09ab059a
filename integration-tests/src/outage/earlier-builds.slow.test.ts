/** Earlier releases know nothing of pulses and backers. They wait for a long lease as for any other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, TcpProxy, temporaryFolder } from '@herald/testbed';
import { buildCommit, hasCommit, programOf } from '../deploy/earlier-build.ts';
import { commitOf } from '../deploy/releases.ts';
import { findBrokenInLogs } from '../test-support/leaderships.ts';
import { outlastTtl, Replicas } from './replicas.ts';

const skip = !(await hasCommit(commitOf('0.1.0'))) && 'NOT RUN, since this clone has no history';

async function build(version: '0.1.0' | '0.11.0'): Promise<string> {
  const { path } = await temporaryFolder('herald-earlier');
  return programOf(await buildCommit(commitOf(version), path));
}

test(
  'P1: electors with --survive-outage never lead together with those of 0.11.0 or 0.1.0',
  { skip },
  async () => {
    const [first, eleventh] = [await build('0.1.0'), await build('0.11.0')];
    await using replicas = await Replicas.prepare('a', 'b', 'c', 'd');
    const { etcd, leaderships } = replicas;
    await using line = await TcpProxy.start(etcd.endpoint);
    const programs = new Map<string, string | undefined>();
    /** Without a program, it starts this build with the option, which reaches etcd through `line`. */
    const start = async (id: string, program?: string): Promise<void> => {
      programs.set(id, program);
      const words = ['elector', '--check', 'off'];
      await (program === undefined
        ? replicas.start(id, [...words, '--survive-outage', '10s'], { endpoint: line.endpoint })
        : replicas.start(id, words, { program }));
    };
    const makeLead = async (id: string): Promise<void> => {
      for (let other; (other = (await replicas.leader()).electorId) !== id;) {
        await replicas.stop(other, 'SIGTERM');
        await start(other, programs.get(other));
      }
    };
    const downgrade = async (
      id: string,
      signal: 'SIGKILL' | 'SIGTERM',
      program: string,
    ): Promise<void> => {
      await replicas.stop(id, signal);
      await start(id, program);
      await replicas.leader();
    };

    // The earlier builds are next in line, and still reach etcd while the leader leads on pledges.
    await start('a');
    await start('b', first);
    await start('c', eleventh);
    await start('d');
    await replicas.untilBacked(1);
    const leader = await replicas.leader();
    line.set({ kind: 'black-hole' });
    await outlastTtl(() => assert.deepEqual(leaderships.all, [leader]));
    // The outage outlasts the option, so the leader has to end before its long lease does.
    await eventually('b to lead', () => leaderships.current()?.electorId === 'b');
    line.set({ kind: 'clear' });

    await makeLead('a');
    await replicas.untilBacked(1);
    await etcd.stop('SIGKILL');
    await outlastTtl(() => assert.equal(leaderships.current()?.electorId, 'a'));
    await etcd.resume();

    // The backer revokes this lease, and nobody is left to revoke the last one.
    await makeLead('a');
    await replicas.untilBacked(1);
    await downgrade('a', 'SIGKILL', first);
    await makeLead('d');
    await downgrade('d', 'SIGTERM', first);
    await replicas.stop('d', 'SIGTERM');
    await start('d');
    await makeLead('d');
    await downgrade('d', 'SIGKILL', eleventh);

    assert.deepEqual(findBrokenInLogs(leaderships.all), []);
  },
);
