import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import type { BenchReport } from './benchmark.ts';
import { program } from './program.ts';

const page = `# Figures

<!-- table crashes: crashes --nodes 3; crashes --nodes 5 -->

old

<!-- end of what was measured -->

Between.

<!-- table storm: storm --clients 10 -->
<!-- end of what was measured -->

<!-- table later: crashes --nodes 5 -->
<!-- end of what was measured -->
`;

const reports: Readonly<Record<string, BenchReport>> = {
  'crashes-nodes-3': {
    caption: 'On 2 cores.',
    table: [
      ['', 'three'],
      ['all know it', '28 ms'],
    ],
  },
  'storm-clients-10': { caption: 'On 2 cores.', table: [['', 'ten']], broken: ['two led'] },
  'crashes-nodes-5': {
    caption: 'On 2 cores.',
    table: [
      ['', 'five'],
      ['all know it', '1.49 s'],
    ],
  },
};

async function writePage(...args: readonly string[]) {
  await using folder = await temporaryFolder('herald-page');
  const file = join(folder.path, 'PAGE.md');
  await writeFile(file, page);
  for (const [name, report] of Object.entries(reports))
    await writeFile(join(folder.path, `${name}.json`), JSON.stringify(report));
  const { exit, stderr } = await runHere(program, [
    'page',
    '--page',
    file,
    '--figures',
    folder.path,
    ...args,
  ]);
  return { exit, stderr, written: await readFile(file, 'utf8') };
}

test('figures are written in their place, side by side, and nothing else changes', async () => {
  const { exit, written } = await writePage('crashes');
  assert.equal(exit, 0);
  const table = [
    '|             | three | five   |',
    '| ----------- | ----- | ------ |',
    '| all know it | 28 ms | 1.49 s |',
  ].join('\n');
  assert.equal(written, page.replace('old', `${table}\n\nOn 2 cores.`));
});

test('a table with a broken promise is written, as are later ones, and the exit code is 1', async () => {
  const { exit, stderr, written } = await writePage();
  assert.equal(exit, 1);
  assert.match(stderr, /BROKEN PROMISE: two led/);
  assert.match(written, /\| ten \|[^]*\*\*Missed:\*\* two led\.[^]*table later[^]*1\.49 s/);
});

test('a table that the page does not have is refused, and the page stays as it was', async () => {
  const { exit, stderr, written } = await writePage('crashs');
  assert.equal(exit, 2);
  assert.match(stderr, /no such table: crashs/);
  assert.equal(written, page);
});

test('without --page, the tables of both pages are known', async () => {
  const { exit, stderr } = await runHere(program, ['page', 'rivals', 'elections', 'crashs']);
  assert.equal(exit, 2);
  assert.match(stderr, /no such table: crashs$/m);
});

test('the pages name benchmarks, with options that they have', async () => {
  const paths = ['../../docs/BENCHMARKS.md', '../README.md'];
  const document = (
    await Promise.all(paths.map((path) => readFile(new URL(path, import.meta.url), 'utf8')))
  ).join('');
  const commands = [...document.matchAll(/<!-- table \w+: (.+?) -->/g)].flatMap(([, text = '']) =>
    text.split('; '),
  );
  assert.ok(commands.length > 0);
  for (const command of commands) {
    const [name = '', ...options] = command.split(' ');
    const { stdout } = await runHere(program, [name, '--help']);
    const flags = options.filter((word) => word.startsWith('--'));
    for (const flag of [name, ...flags]) assert.ok(stdout.includes(flag), `${command}: ${flag}`);
  }
});
