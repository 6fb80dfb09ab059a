/**
 * The code in the documents, for tests to compile and run. A block is tested if a word stands after its language, where
 * GitHub does not show it:
 *
 *   ```ts check        is compiled
 *   ```ts run          is compiled and run; it has to end by itself, with exit code 0
 *   ```sh run          is run by bash, likewise
 *   ```sh start each line is a program that goes on running until the end of the page; so is a block of `ts` or `js`
 *   ```js run x.mjs    is run as it stands; its types are checked as far as they follow from ours
 *   ```sh doctor       one `herald doctor`, which may find nothing wrong but the version of the etcd on the PATH
 *   ```sh env          variables that all later blocks have
 *   ```lua file        is there for other blocks
 *   ```ts excerpt      stands word for word in examples/payments, whose own tests run it
 *   ```ts check a.ts   any of them may be saved under a name, for other blocks to import or run (as `node a.js`)
 *   ```sh run needs=x,y is not run where one of these programs is missing, and the test says so (see .ci/install-tools)
 *
 * Blocks of a page run in their order, in one folder, with this repository as `$CLONE`.
 * A `run` that fails is tried again for half a minute, since what was started needs a moment. What a test needs and a
 * reader does not, such as an etcd, stands in such a block inside an HTML comment, or in `scripts/pages/` if it is
 * long. A comment that begins with `before` or `after`, directly beside a block, adds lines to that block only.
 * `<!-- include PAGE.md -->` stands for the blocks of a page that the reader is told to follow at that point, and
 * `PAGE.md#a-heading` for those of one section. `PAGE.md#x.sh` is the one block of that name.
 *
 * A page whose blocks name their machines, as in `sh run on=21`, is a guide. It runs as printed, and
 * `integration-tests/manual/guide.mjs` explains its further marks. On any other page, the machines of examples,
 * 10.0.0.N, are all this one: what runs gets the address 127.0.0.N, and listens where it says that others reach it.
 */
import assert from 'node:assert/strict';
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { basename, delimiter, dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { eventually, signalGroup } from '@herald/testbed';

export const execute = promisify(execFile);
const PATIENCE_MS = 30_000;
/** Ends a block that hangs. A block may install packages over a slow network, or compile with an empty cache. */
const BLOCK_MS = 10 * 60_000;

const folders = [
  '.',
  'docs',
  'docs/reference',
  'packages/client',
  'packages/cli',
  'examples/payments',
  'examples/three-replicas',
];

export const pages = folders
  .flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)))
  .filter((path) => path.endsWith('.md'));

/** Finds a block with its `before` and `after`, or an action of a guide. */
const STEP = new RegExp(
  [
    '(?:^ *<!-- before\\n(?<first>(?:(?!-->).)*?) *-->\\n+)?',
    '^(?<indent> *)```(?<language>\\w+) (?<use>check|run|doctor|start|file|env)(?<words> [^\\n]+)?\\n',
    '(?<text>.*?)^\\k<indent>```$',
    '(?:\\n+ *<!-- after\\n(?<last>(?:(?!-->).)*?) *-->)?',
    '|^ *<!-- (?<action>copy|hand out|stop|restart) (?<operands>[^\\n]+) -->$',
  ].join(''),
  'gms',
);

/** A guide for the choices that the samples of KEYS-AND-ETCD.md do not take. */
const UNPRINTED = 'scripts/pages/guides/setup-choices.md';

/** RUN.md includes all blocks of these pages, which make or need its cluster. */
const INCLUDED = ['docs/KEYS-AND-ETCD.md', 'docs/ROLLOUT.md'];

export const documents = [...pages.filter((path) => !INCLUDED.includes(path)), UNPRINTED]
  .map(readDocument)
  .filter(({ blocks }) => blocks.length > 0);

export const isRun = ({ blocks }) => blocks.some(({ use }) => use === 'run' || use === 'start');

export function readDocument(path) {
  const steps = Array.from(withIncludes(path).matchAll(STEP), stepOf);
  const blocks = steps.filter(({ action }) => action === undefined);
  const isGuide = blocks.some(({ on }) => on !== undefined);
  for (const block of isGuide ? [] : blocks) {
    if (block.use !== 'check' && block.use !== 'file') block.text = onOneMachine(block.text);
  }
  return { path, steps, blocks, isGuide };
}

function withIncludes(path, part) {
  const page = readFileSync(path, 'utf8');
  const include = /^ *<!-- include ([^\s#]+)(?:#(\S+))? -->$/gm;
  return (part === undefined ? page : partOf(page, part)).replaceAll(include, (_, other, name) =>
    withIncludes(join(dirname(path), other), name),
  );
}

function partOf(page, name) {
  const section = `^## ${name.replaceAll('-', '[ -]')}$.*?(?=^## |(?!.))`;
  const block = `^\`\`\`\\w+ file ${name}\\b.*?^\`\`\`$`;
  return new RegExp(`${section}|${block}`, 'ims').exec(page)[0];
}

function stepOf({ groups }, index) {
  const { action, operands, first = '', indent, language, use, words = '', last = '' } = groups;
  if (action !== undefined) return { action, operands };
  const list = (name) => new RegExp(` ${name}=(\\S+)`).exec(words)?.[1].split(',');
  return {
    language,
    use,
    file: /^ ([^\s=]+)(?!\S)/.exec(words)?.[1] ?? `block-${index}.${language}`,
    needs: list('needs') ?? [],
    on: list('on'),
    text: `${first}${groups.text}${last}`.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  };
}

/** Rewrites each example address to one of this machine, and moves new folders into the page's folder. */
function onOneMachine(text) {
  return text
    .replaceAll('mktemp -d', 'mktemp -dp.')
    .replaceAll(/\b10\.0\.0\.(?=\d)/g, '127.0.0.')
    .replaceAll(/--advertise (\S+)/g, '--advertise $1 --listen $1')
    .replaceAll(/advertise: ('[^']+')/g, 'advertise: $1, listen: $1');
}

export const folderOf = (home, { path }) => join(home, path.replaceAll('/', '-'));

/** Writes all blocks into `home`, which has the packages in its `node_modules`, and compiles them. */
export async function compile(home, ...options) {
  for (const document of documents) {
    const folder = folderOf(home, document);
    // The README of an example is run in a copy of the example's folder.
    if (document.path.startsWith('examples'))
      cpSync(dirname(document.path), folder, { recursive: true });
    else mkdirSync(folder);
    const more = join('scripts/pages', basename(folder, '.md'));
    if (existsSync(more)) cpSync(more, folder, { recursive: true });
    for (const { file, text } of document.blocks) writeFileSync(join(folder, file), text);
  }
  const within = { cwd: home, env: environmentOf(home) };
  await execute('tsc', ['--init', '--types', 'node'], within);
  const { stdout } = await execute('tsc', options, within).catch((error) => error);
  assert.equal(stdout, '');
  const scripts = documents.flatMap((document) =>
    document.blocks
      .filter(({ language }) => language === 'js')
      .map(({ file }) => join(folderOf(home, document), file)),
  );
  const asTheyStand = [
    '--ignoreConfig',
    '--noEmit',
    '--allowJs',
    '--checkJs',
    '--skipLibCheck',
    '--strictNullChecks',
  ];
  const module = ['--module', 'nodenext', '--types', 'node'];
  const checked = await execute('tsc', [...asTheyStand, ...module, ...scripts], within).catch(
    (error) => error,
  );
  assert.equal(checked.stdout, '');
}

const environmentOf = (home) => {
  return { ...process.env, PATH: join(home, 'node_modules/.bin') + delimiter + process.env.PATH };
};

/** Runs the code blocks of a page, as the test `t`. */
export async function runPage(t, home, document) {
  const cwd = folderOf(home, document);
  // Each page gets its own file for `herald use`.
  const options = {
    cwd,
    env: { ...environmentOf(home), XDG_CONFIG_HOME: cwd, CLONE: process.cwd() },
  };
  const started = [];
  t.after(async () => {
    for (const { child } of started.reverse()) await stop(child);
  });
  for (const { file, language, needs, text, use } of document.blocks) {
    const missing = needs.find((program) => spawnSync('which', [program]).status !== 0);
    if (missing !== undefined) {
      await t.test(file, { skip: `NOT RUN, since there is no ${missing}` });
      continue;
    }
    if (use === 'env') {
      for (const [, name, value] of text.matchAll(/(\w+)=(\S+)/g)) options.env[name] = value;
      continue;
    }
    const program = programOf({ language, file, text });
    if (use === 'run' || use === 'doctor') {
      await untilEtcdServes(started);
      await runBlock(use, program, options).catch((error) => {
        throw new Error([error.message, error.stdout, ...started.map(describeProgram)].join('\n'));
      });
    }
    if (use !== 'start') continue;
    for (const line of linesOf(program)) {
      if (!startsEtcd(line)) await untilEtcdServes(started);
      const log = `${cwd}-${started.length}.log`;
      const output = openSync(log, 'a');
      const spawned = { ...options, detached: true, stdio: ['ignore', output, output] };
      started.push({ line, log, child: spawn('bash', ['-c', line], spawned) });
    }
  }
  for (const each of started) assert.equal(each.child.exitCode, null, describeProgram(each));
}

/** The commands of a `start` block. */
export const linesOf = (program) => program.replaceAll('\\\n', '').match(/^[^#\n].*/gm);

export const startsEtcd = (line) => /^(sh )?etcd\b|--etcd-only/.test(line);
export const ETCD_SERVES = /ready +(to serve client|at http)/;

/** A reader sees etcd come up before going on. An elector waits for it only ten seconds, and then ends. */
async function untilEtcdServes(started) {
  for (const etcd of started.filter(({ line }) => startsEtcd(line))) {
    const isReady = () => ETCD_SERVES.test(readFileSync(etcd.log, 'utf8'));
    const isSettled = () => isReady() || etcd.child.exitCode !== null;
    await eventually(`"${etcd.line}" to serve`, isSettled, { timeoutMs: BLOCK_MS });
    assert.ok(isReady(), describeProgram(etcd));
  }
}

function describeProgram({ line, log, child }) {
  const state = child.exitCode === null ? 'runs' : `has ended with ${child.exitCode}`;
  return `--- "${line}" ${state}, and last printed:\n${readFileSync(log, 'utf8').slice(-1_000)}`;
}

export function programOf({ language, file, text }) {
  if (language === 'ts') return `node ${file.replace(/ts$/, 'js')}`;
  return language === 'js' ? `node ${file}` : text;
}

/**
 * Runs a `run` or `doctor` block until it succeeds. `options.enter` is a command prefix that leads to another machine.
 */
export function runBlock(use, program, options) {
  return succeed(() => (use === 'doctor' ? runDoctor : runScript)(program, options));
}

function runScript(program, options) {
  return launch(['bash', '-ec', program], { ...options, timeout: BLOCK_MS });
}

/**
 * Gives a block to an interactive shell without settings, which reads all of it before it runs any, as in a terminal.
 */
export function paste(shell, text, options) {
  const flags = { bash: ['--norc', '--noediting', '-i'], zsh: ['--no-rcs', '--no-zle', '-i'] };
  // In a session of its own, the shell cannot take over the terminal of the tests.
  const running = launch(['setsid', '--wait', shell, ...flags[shell]], options);
  running.child.stdin.end(`{\n${text}\n} </dev/null\nexit $?\n`);
  return running;
}

function launch(words, { enter = [], ...options }) {
  const [command, ...args] = [...enter, ...words];
  return execute(command, args, options);
}

async function runDoctor(command, options) {
  const { stdout } = await runScript(`${command.trim()} --json || test $? = 5`, options);
  const { findings } = JSON.parse(stdout);
  const isVersion = ({ check, found }) => check === 'etcd' && found.startsWith('version ');
  const wrong = findings.filter((each) => each.state === 'wrong' && !isVersion(each));
  assert.deepEqual(wrong, []);
  for (const part of ['cluster', 'etcd']) {
    const isChecked = findings.some(({ check, state }) => check === part && state !== 'skipped');
    assert.ok(isChecked, `${part} was not checked: ${stdout}`);
  }
}

async function succeed(attempt) {
  for (const deadlineMs = performance.now() + PATIENCE_MS; ; await delay(500)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
    }
  }
}

/** Ends a program and all that it started. */
async function stop(program) {
  if (program.exitCode !== null || program.signalCode !== null) return;
  signalGroup(program.pid, 'SIGTERM');
  await once(program, 'exit');
}
