/** The README in a fresh clone of the last commit, with each command as printed. */
import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { it } from 'node:test';
import { howToGetBrowser, launchBrowser } from '@herald/lab/test-support';
import {
  eventually,
  runProgram,
  startProgram,
  temporaryFolder,
  type Program,
} from '@herald/testbed';
import { ownBuild } from '../deploy/earlier-build.ts';
import { findCompose } from './compose-cluster.ts';

/** With room for an installation and a build on a busy machine. */
const startLimits = { timeoutMs: 10 * 60_000 };

/** What the reader is told to do besides pasting commands. */
const instructions = {
  wait: 'Wait until `npm start` prints `The cluster stays up`, and open a second terminal',
  kill: 'click _Kill_ beside the leader',
  end: 'End both programs with Ctrl-C',
};
const composeDown = 'docker compose down --volumes';
/** These run until Ctrl-C. */
const endless = /^(npm start|node |docker compose run --rm follow)/;

/**
 * A reader's own script in the root of the clone. `published.slow.test.mjs` runs the README's samples, in a project.
 */
const ownScript = `
  import { createClient } from 'herald/client';
  const { HERALD_JOIN: seeds, HERALD_ELECTION: election, HERALD_KEYS: keys } = process.env;
  const client = createClient({ seeds: seeds.split(','), election, keys });
  const { leaderId, address } = await client.getLeader();
  console.log(leaderId, 'leads at', address);
  console.log(await (await client.fetch('/payments/1', { method: 'PUT' })).text());
  await client.close();`;

/** A shell in the clone. The variables of a line remain for the next. */
function openTerminal(home: string, name: string): (line: string) => Program {
  const isOfTheTests = /^(HERALD_|NODE_TEST|npm_)/;
  const inherited = Object.entries(process.env).filter(([each]) => !isOfTheTests.test(each));
  const env = {
    ...Object.fromEntries(inherited),
    PATH: process.env['PATH']?.replaceAll(/[^:]*node_modules\/\.bin:/g, ''),
    COMPOSE_PROJECT_NAME: `herald-first-screen-${process.pid}`,
    TMPDIR: join(home, 'tmp'),
    XDG_CONFIG_HOME: join(home, 'tmp'),
  };
  const { program } = findCompose();
  return (line) => {
    const script = `
      docker() { if [[ $1 == compose ]]; then command ${program} "\${@:2}"; else command docker "$@"; fi; }
      set -o errexit
      [[ ! -e ../${name} ]] || . ../${name}
      ${line}
      export -p >../${name}`;
    return startProgram(['bash', '-c', script], { name: line, cwd: join(home, 'herald'), env });
  };
}

async function succeed(program: Program): Promise<void> {
  await using ending = program;
  const output = (): string => (ending.stdout + ending.stderr).slice(-8_000);
  assert.equal(await ending.ended(), 0, `${ending.name}\n${output()}`);
}

function untilPrinted(program: Program, pattern: RegExp): Promise<RegExpExecArray> {
  const printed = (): RegExpExecArray | undefined => {
    assert.ok(program.isRunning, `${program.name}\n${program.stdout}${program.stderr}`);
    return pattern.exec(program.stdout) ?? undefined;
  };
  return eventually(`${program.name} to print ${pattern}`, printed, startLimits);
}

it('the README leads from a clone to a failover', async (t) => {
  await using browser = await launchBrowser();
  assert.ok(browser, howToGetBrowser);
  await using home = await temporaryFolder('herald-readme');
  await mkdir(join(home.path, 'tmp'));
  const cloned = await runProgram(['git', 'clone', ownBuild.folder, join(home.path, 'herald')]);
  assert.equal(cloned.exit, 0, cloned.stderr);
  const readme = await readFile(join(home.path, 'herald/README.md'), 'utf8');
  const blocksOf = (text: string): string[] => text.match(/(?<=^```sh\n)[^`]+/gm) ?? [];
  const [head = '', screen = '', ...laterSections] = readme.split(/^## /m);
  const [start = '', fastTests] = blocksOf(head);
  const others = blocksOf(laterSections.join(''));
  assert.equal(fastTests, 'npm test\n', '.ci/run runs this command in a fresh clone');
  assert.ok(readme.includes(composeDown));
  await writeFile(join(home.path, 'herald/leader.mjs'), ownScript);
  for (const each of Object.values(instructions)) assert.ok(screen.includes(each), each);

  const first = openTerminal(home.path, 'first');
  const running = [first(start.trim())];
  let terminal = first;
  try {
    for (const [part, language, text = ''] of screen.matchAll(
      /^```(\w+).*?\n(.*?)^```$|^[^\n]+/gms,
    )) {
      const [cluster, caller] = running;
      if (language === 'sh') {
        for (const line of text.trim().split('\n')) {
          t.diagnostic(line);
          if (endless.test(line)) running.push(terminal(line));
          else await succeed(terminal(line));
        }
      } else if (language === 'text') {
        assert.ok(caller);
        // Whether the refusal or the news comes first is a matter of milliseconds.
        const shown = text.trim().replaceAll(/\d+/g, '\\d+').replace('overtaken', '\\S+');
        const [lines] = await untilPrinted(caller, new RegExp(shown.replaceAll('\n', '\n[^]*?')));
        assert.equal(new Set(lines.match(/^elector-\d/gm)).size, 2, lines);
      } else if (part.includes(instructions.wait)) {
        assert.ok(cluster);
        await untilPrinted(cluster, /The cluster stays up/);
        const finder = openTerminal(home.path, 'own')('. examples/dev.sh\nnode leader.mjs');
        await succeed(finder);
        assert.match(finder.stdout, /^elector-\d leads at \S+\n\/payments\/1 taken/m);
        terminal = openTerminal(home.path, 'second');
      } else if (part.includes(instructions.kill)) {
        assert.ok(cluster && caller);
        const [url] = await untilPrinted(cluster, /http:\S+#token=\S+/);
        const [leader] = await untilPrinted(caller, /^elector-\d/m);
        const page = await browser.newPage();
        await page.goto(url);
        await page.getByRole('button', { name: `Kill ${leader}` }).click();
      } else if (part.includes(instructions.end)) {
        assert.ok(cluster && caller?.isRunning, 'no call has failed');
        for (const program of [caller, cluster]) await program.stop({ signal: 'SIGINT' });
        assert.doesNotMatch(cluster.stderr, /warn/i);
        const left = (await readdir(join(home.path, 'tmp'))).filter((name) =>
          name.includes('herald'),
        );
        assert.deepEqual(left, [], 'nothing stays behind');
      }
    }
    let follower: Program | undefined;
    for (const block of others) {
      if (endless.test(block)) {
        follower = first(block);
        running.push(follower);
        await untilPrinted(follower, /^elector-\d leads/m);
      } else await succeed(first(block));
    }
    assert.ok(follower);
    await untilPrinted(follower, /^(elector-\d) leads[^]*^(?!\1)elector-\d leads/m);
    await follower.stop({ signal: 'SIGINT' });
    const [page = ''] = /http:\/\/127\.0\.0\.1:\d+/.exec(readme) ?? [];
    assert.match(await (await fetch(page)).text(), /Herald/);
  } finally {
    for (const program of running) await program.kill();
    await succeed(first(composeDown));
  }
});
