/**
 * Runs docs/COMPOSE.md, and compares what it shows with what is printed.
 *
 *   ```console   each line after `$ ` is run, and must end with 0 and print the lines below it
 *   ```text      the caller's loop must have printed these lines since the previous `console` block began
 *   ```js PATH   is the content of that file, and so is a block of `yaml`
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { eventually, type EndedProgram, type Program } from '@herald/testbed';
import type { ComposeCluster } from './compose-cluster.ts';

/** With room for sixty containers that start on a busy machine. */
const limits = { timeoutMs: 240_000, pollMs: 500 };

/** These commands change nothing, so a reader repeats them until the containers have started. */
const question = /^(\w+=\$\()?(curl|herald (leader|status|convergence|members|doctor))\b/;
/** These commands run until the reader ends them. */
const loopCommands = ['docker compose run --rm follow', 'node examples/follow.js'];

interface ComposePage extends AsyncDisposable {
  /** Runs the sections before this one that have not run yet, each as a subtest. */
  readonly runUntil: (heading: string) => Promise<void>;
  readonly runToEnd: () => Promise<void>;
}

export async function openPage(
  t: TestContext,
  cluster: ComposeCluster,
  edit = (text: string): string => text,
): Promise<ComposePage> {
  const read = (path: string): Promise<string> => readFile(join(cluster.folder, path), 'utf8');
  const page = cluster.withOwnPorts(edit(await read('docs/COMPOSE.md')));
  const sections = page.split(/^## /m).filter((section) => section.includes('```'));
  let loop: Program | undefined;
  let loopOffset = 0;

  async function untilLoopShows(shown: string): Promise<void> {
    await untilShown(shown, () => {
      assert.ok(loop?.isRunning, `no call of the loop fails\n${loop?.stderr}`);
      return { exit: 0, stdout: loop.stdout.slice(loopOffset), stderr: '' };
    });
  }

  async function runCommand(command: string, shown: string): Promise<void> {
    for (const [url] of command.matchAll(/https?:\S+/g)) {
      assert.equal(new URL(url).hostname, '127.0.0.1');
    }
    if (loopCommands.includes(command)) {
      loopOffset = 0;
      loop = cluster.start(command);
      await untilLoopShows(shown);
    } else if (question.test(command)) {
      await untilShown(shown, () => cluster.run(command));
    } else {
      assert.match(evenSpaces(await cluster.succeed(command)), patternOf(shown));
    }
  }

  async function runSection(section: string): Promise<void> {
    if (section.startsWith('Clean up')) await cluster.openNewTerminal();
    const blocks = section.matchAll(/^```(\w+) ?(\S*)\n(.*?)^```$/gms);
    for (const [, language, path = '', text = ''] of blocks) {
      if (language === 'console') {
        loopOffset = loop?.stdout.length ?? 0;
        for (const step of text.split(/^\$ /m).slice(1)) {
          const [command = '', ...shown] = step.split('\n');
          await runCommand(command, shown.join('\n'));
        }
      } else if (language === 'text') await untilLoopShows(text);
      else assert.equal(text, await read(path));
    }
    if (section.includes('Ctrl-C')) {
      assert.ok(loop?.isRunning, `no call of the loop fails\n${loop?.stderr}`);
      assert.notEqual(await loop.stop({ signal: 'SIGINT' }), 'SIGKILL', 'Ctrl-C ends the loop');
      const isRemoved = async (): Promise<boolean> =>
        (await cluster.inspect()).every(({ Name }) => !Name.includes('follow'));
      await eventually('the container of the loop to be removed', isRemoved, limits);
    }
    for (const { HostConfig, Name } of await cluster.inspect()) {
      for (const { HostIp } of Object.values(HostConfig.PortBindings ?? {}).flat()) {
        assert.equal(HostIp, '127.0.0.1', `${Name} is published only on loopback`);
      }
    }
  }

  async function runSections(count: number): Promise<void> {
    assert.ok(count > 0, 'the page has such sections');
    for (const section of sections.splice(0, count)) {
      let running: Promise<void> | undefined;
      await t.test(`COMPOSE.md: ${section.split('\n')[0]}`, () => (running = runSection(section)));
      await running; // Later sections need this one, so its failure ends the test.
    }
  }

  return {
    runUntil: (heading) => runSections(sections.findIndex((each) => each.startsWith(heading))),
    runToEnd: async () => {
      await runSections(sections.length);
      assert.deepEqual(await cluster.inspect(), [], 'the page leaves no container');
      await t.test("the host has used no container's name or address", async () => {
        assert.deepEqual(await cluster.dialledHosts(), ['127.0.0.1']);
      });
    },
    [Symbol.asyncDispose]: async () => loop?.[Symbol.asyncDispose](),
  };
}

async function untilShown(
  shown: string,
  print: () => Promise<EndedProgram> | EndedProgram,
): Promise<void> {
  const pattern = patternOf(shown);
  let printed = '';
  const isShown = async (): Promise<boolean> => {
    const { exit, stdout, stderr } = await print();
    printed = stdout + stderr;
    return exit === 0 && pattern.test(evenSpaces(stdout));
  };
  try {
    await eventually(shown, isShown, limits);
  } catch (error) {
    throw new Error(`${String(error)}\nThe output was:\n${printed}`, { cause: error });
  }
}

function evenSpaces(text: string): string {
  return text.replaceAll(/[ \t]+/g, ' ').replaceAll(/^ | $/gm, '');
}

/**
 * Matches an output that has the shown lines in their order. `…` stands for any text. Numbers may differ,
 * except for counts of members. Any elector may be the leader.
 */
function patternOf(shown: string): RegExp {
  const lines = evenSpaces(shown)
    .replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')
    .replaceAll(/\d+(?!\d|( of \d+)? members)/g, '\\d+')
    .replaceAll(/ (leading|standby, .*) payments /g, ' (leading|standby, .*) payments ')
    .split('\n')
    .filter((line) => line !== '' && line !== '…');
  return new RegExp(lines.map((line) => `^${line.replaceAll('…', '.*')}$`).join('[^]*?'), 'm');
}
