/** How runs are reported, as text and as JSON. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import { BrokenPromise } from './checks/broken-promise.ts';
import { programWith } from './program.ts';
import { verdictOf, type SimulationResult } from './run.ts';
import { scenarioNames } from './scenarios/index.ts';
import { duration, share } from './wording.ts';

const program = programWith({});

const held: SimulationResult = {
  scenario: 'calm',
  nodes: 1000,
  seed: 8,
  broken: undefined,
  figures: {},
  virtualSeconds: 12.345,
  cpuSeconds: 11.5,
  wallSeconds: 12,
  peakMegabytes: 100,
};

test('a broken run ends with the line that replays it, and shows where an engine threw', () => {
  const broken = { ...held, broken: new BrokenPromise('P2', 'node-1 went back') };
  const replay = 'replay: npm run sim -- --nodes 1000 --seed 8 --scenario calm';
  assert.equal(verdictOf(broken), `broken after 12.345 s: P2: node-1 went back\n${replay}`);
  assert.match(verdictOf(held), /^held: /);
  const thrown = { ...held, broken: new TypeError('no such thing') };
  assert.match(verdictOf(thrown), /TypeError: no such thing\n\s+at /);
});

test('several seeds are played one after the other, with their figures', async () => {
  const args = ['--nodes', '5', '--seed', '3', '--seeds', '2'];
  const { exit, stdout } = await runHere(program, args);
  assert.equal(exit, 0, stdout);
  assert.match(stdout, /^seed 3: .*spreadMs \d.*\nheld: .*\nseed 4: .*spreadMs \d.*\nheld: /m);
  assert.match(stdout, /\n2 runs, 0 broken$/);
});

test('--json writes an object for one run, and an array for several', async () => {
  await using folder = await temporaryFolder('herald-sim');
  const file = join(folder.path, 'figures.json');
  const read = async (...args: string[]): Promise<unknown> => {
    await runHere(program, ['--nodes', '5', '--json', file, ...args]);
    return JSON.parse(await readFile(file, 'utf8'));
  };
  const { broken, atOnceShare, seed, spreadMs, verdict } = (await read()) as Record<
    string,
    unknown
  >;
  assert.deepEqual([seed, verdict, broken, atOnceShare], [1, 'held', null, null]);
  assert.equal(typeof spreadMs, 'number');
  assert.equal(((await read('--seeds', '2')) as unknown[]).length, 2);
});

test("a guest's broken run ends with 1, and with the line that replays it", async () => {
  const play = () => Promise.reject(new BrokenPromise('P1', 'two lead'));
  const guest = { summary: '', prepare: () => ({ play, figures: () => ({}), nowMs: () => 0 }) };
  const { exit, stdout } = await runHere(programWith({ guest }), [
    '--scenario',
    'guest',
    '--seed',
    '7',
  ]);
  assert.equal(exit, 1);
  assert.match(stdout, /P1: two lead\nreplay: npm run sim -- --seed 7 --scenario guest/);
});

test('help explains each scenario, and bad input is refused by name', async () => {
  const { stdout } = await runHere(program, ['--help']);
  for (const name of scenarioNames) assert.ok(stdout.includes(`${name}:`), name);
  for (const args of [
    ['--nodes', '0'],
    ['--scenario', 'storm'],
    ['--soak', '10'],
    ['--json', '/no/such/folder/figures.json'],
  ]) {
    const { exit, stderr } = await runHere(program, args);
    assert.equal(exit, 2);
    assert.ok(stderr.includes(args[0] ?? ''), stderr);
  }
});

test('durations get a suitable unit, and shares are never rounded up', () => {
  const durations = [1.25, 250, 2500, 1_200_000, Infinity].map(duration);
  assert.deepEqual(durations, ['1.3 ms', '250 ms', '2.5 s', '20.0 min', 'never']);
  assert.deepEqual([share(0.99999), share(1)], ['99.99 %', '100.00 %']);
});
