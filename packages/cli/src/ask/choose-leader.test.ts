/** An operator chooses the leader with `herald step-down`, `pause` and `resume`. */
import assert from 'node:assert/strict';
import { after, before, it } from 'node:test';
import { ProgramHere, runHere } from '@herald/program/test-support';
import {
  eventually,
  patienceMs,
  startEtcd,
  type EndedProgram,
  type EtcdServer,
} from '@herald/testbed';
import { createProgram } from '../program.ts';

let etcd: EtcdServer;
const electors: ProgramHere[] = [];
/** The flags to join through a member that runs during all tests. */
let join: readonly string[] = [];

async function startElector(id: string): Promise<ProgramHere> {
  const elector = new ProgramHere(createProgram(), [
    ...[
      'elector',
      '--insecure',
      '--id',
      id,
      '--election',
      'payments',
      '--ttl',
      '60s',
      '--etcd',
      etcd.endpoint,
    ],
    ...['--listen', '127.0.0.1:0', '--http-listen', '127.0.0.1:0', '--etcd-wait', '5m', ...join],
  ]);
  electors.push(elector);
  await elector.logged('HTTP server ready');
  return elector;
}

before(async () => {
  etcd = await startEtcd();
});
after(async () => {
  await Promise.all(electors.map((elector) => elector[Symbol.asyncDispose]()));
  await etcd[Symbol.asyncDispose]();
});

const run = (...words: readonly string[]): Promise<EndedProgram> =>
  runHere(createProgram(), [...words, '--insecure', ...join]);

/** Retries a command. It is refused without effect until the asked member has heard of the member that it names. */
async function untilDone(...words: readonly string[]): Promise<EndedProgram> {
  const errors = new Set<string>();
  try {
    return await eventually(
      `herald ${words.join(' ')}`,
      async () => {
        // An order that times out may still take effect, and would then be refused for ever.
        const outcome = await run(...words, '--timeout', `${patienceMs}ms`);
        errors.add(outcome.stderr);
        return outcome.exit === 0 && outcome;
      },
      { pollMs: 500 },
    );
  } catch (cause) {
    throw new Error(`the command printed:\n${[...errors].join('\n')}`, { cause });
  }
}

it('P1: after "herald step-down --to" the named elector leads, and no other leads in between', async () => {
  const first = await startElector('first');
  const { address } = await first.logged('elector ready');
  await first.logged('leadership started');
  join = ['--join', String(address)];
  const [second, third] = [await startElector('second'), await startElector('third')];

  const words = ['step-down', '--election', 'payments', '--to'];
  const nobody = await run(...words, 'nobody');
  assert.equal(nobody.exit, 1);
  assert.match(nobody.stderr, /refused: .*nobody is not on standby/);

  const done = await untilDone(...words, 'third');
  assert.match(done.stdout, /stepped down from payments: epoch \d+ ended, third leads/);
  await third.logged('leadership started');
  assert.deepEqual(second.loggedSoFar('leadership started'), []);
  await second.stop();
});

it('`herald pause` keeps an elector out of the election, even after a restart, until `herald resume`', async () => {
  const paused = await untilDone('pause', 'third');
  assert.match(paused.stdout, /^third is paused, .*\n {2}payments: \w+ leads$/);
  await eventually('the first to lead again', () => {
    return electors[0]?.loggedSoFar('leadership started').length === 2;
  });
  await electors.at(-1)?.stop();

  const third = await startElector('third');
  const { url } = await third.logged('HTTP server ready');
  const ready = await fetch(`${String(url)}/readyz`);
  assert.equal(ready.status, 200);
  assert.match(await ready.text(), /paused, until/);
  const metrics = await (await fetch(`${String(url)}/metrics`)).text();
  assert.match(metrics, /^herald_elector_paused\{election="payments"\} 1$/m);

  const last = await untilDone('pause', 'first');
  assert.match(last.stdout, /^first is paused, /);
  assert.deepEqual(await etcd.keys('herald/default/payments/'), [], 'no candidate is left');
  assert.deepEqual(third.loggedSoFar('leadership started'), []);
  await untilDone('resume', 'third');
  await third.logged('leadership started');
});
