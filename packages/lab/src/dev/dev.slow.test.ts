/** `herald dev` as a process: what it reports, and that nothing is left of it however it ends. */
import assert from 'node:assert/strict';
import { mkdir, readdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import {
  eventually,
  heraldProgram,
  runHerald,
  runProgram,
  startHerald,
  startProgram,
  temporaryFolder,
  type Program,
} from '@herald/testbed';

const clone = fileURLToPath(new URL('../../../..', import.meta.url));
const skip = process.platform === 'linux' ? false : 'finds processes through /proc';

/** Starts `herald dev`. No process or file of it may remain after it is disposed of. */
function startDev(...flags: readonly string[]): Program {
  return startHerald(['dev', '--nodes', '4', '--ttl', '2s', ...flags], { HERALD_INSECURE: '' });
}

async function untilPrinted(dev: Program, text: string): Promise<void> {
  await eventually(`"${text}"`, () => dev.stdout.includes(text), { timeoutMs: 180_000 });
}

function commandsOf(dev: Program): readonly string[] {
  return dev.stdout.match(/(?<=^ +)(?:\.|herald|curl) .*$/gm) ?? [];
}

describe('herald dev', { skip }, () => {
  it('--etcd-only serves electors with the default --etcd, warns of options that it ignores, and refuses a port that is taken', async () => {
    await using dev = startDev('--etcd-only', '--etcd', 'http://127.0.0.1:1');
    await untilPrinted(dev, 'at http://127.0.0.1:2379');
    const words = ['run', '--election', 'a', '--listen', '127.0.0.1:0', '--id', 'a', '--no-wait'];
    assert.match((await runHerald([...words, '--', 'echo', 'I lead'])).stdout, /^I lead$/m);
    assert.deepEqual(dev.stderr.match(/--\S+(?=.* is ignored)/g), ['--etcd', '--nodes', '--ttl']);
    const second = await runHerald(['dev', '--etcd-only']);
    assert.doesNotMatch(second.stderr, /is ignored/);
    assert.equal(second.exit, 3);
    assert.match(second.stderr, /port 2379 is taken/);
    dev.signal('SIGINT');
    assert.equal(await dev.ended(), 0, dev.stdout + dev.stderr);
  });

  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    it(`stops its etcd when its npx gets ${signal}`, async () => {
      await using folder = await temporaryFolder('herald-npx');
      const bin = join(folder.path, 'node_modules/.bin');
      await mkdir(bin, { recursive: true });
      await symlink(heraldProgram(), join(bin, 'herald'));
      const words = ['npx', '--no', '--offline', '--', 'herald', 'dev', '--nodes', '1'];
      const env = { ...process.env, TMPDIR: folder.path };
      await using npx = startProgram(words, { cwd: folder.path, env });
      const hasEtcd = async (): Promise<boolean> =>
        (await readdir(folder.path)).some((name) => name.startsWith('herald-etcd'));
      await eventually('the data folder of etcd', hasEtcd);
      npx.signal(signal);
      // `herald dev` holds the output of npx open for as long as it runs.
      await eventually('herald dev to end', () => !npx.isRunning);
      await eventually('the data of etcd to be deleted', async () => !(await hasEtcd()));
    });
  }

  it('tells its page the step of the demonstration, and leaves no process and no file when it is killed', async () => {
    await using dev = startDev();
    await untilPrinted(dev, '2. A client asks');
    const page = /http:\S+(?=\/#token=)/.exec(dev.stdout)?.[0] ?? '';
    const { body } = await fetch(`${page}/v1/overview`);
    let events = '';
    for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? [])
      if ((events += text).includes('event: reports')) break;
    assert.match(events, /"headline":"Step \d\. /);
    dev.signal('SIGKILL');
    assert.equal(await dev.ended(), 'SIGKILL');
  });

  it('runs beside another, shows commands that work when pasted, and ends gracefully on Ctrl-C', async () => {
    await using secure = startDev('--lose-nodes', 'off');
    await using plain = startDev('--lose-nodes', 'off', '--insecure');
    for (const dev of [secure, plain]) await untilPrinted(dev, 'Or kill a process');
    // Each terminal was pointed at the other cluster before, and at targets that override HERALD_JOIN.
    const targets = 'export HERALD_ELECTOR=127.0.0.1:1 HERALD_ETCD=http://127.0.0.1:1';
    for (const [dev, other] of [
      [secure, plain],
      [plain, secure],
    ] as const) {
      assert.match(dev.stdout, /slow-node: behind,[^]*: current,[^]*held: .* after [1-9] redirect/);
      const page = /http:\S+(?=\/#token=)/.exec(dev.stdout)?.[0] ?? '';
      assert.match(await (await fetch(page)).text(), /Herald/);
      const [pointing = '', ...commands] = commandsOf(dev);
      assert.equal(commands.length, 8);
      for (const command of commands) {
        // `watch` runs until Ctrl-C, and all others end by themselves.
        const pasted = command === 'herald watch' ? `timeout 10 ${command} || true` : command;
        const script = [targets, commandsOf(other)[0], pointing, pasted].join('\n');
        const { exit, stdout, stderr } = await runProgram(['sh', '-ec', script], { cwd: '/' });
        assert.equal(exit, 0, `${command}\n${stdout}${stderr}`);
        assert.match(stdout, /demo|elector-\d/, command);
        assert.doesNotMatch(stdout, /^slow-node(?!.* left)/m, command);
      }
    }
    for (const dev of [secure, plain]) {
      dev.signal('SIGINT');
      assert.equal(await dev.ended(), 0, dev.stdout + dev.stderr);
    }
  });

  it('is found by examples/dev.sh, whose sample repeats its call when the leader is killed', async () => {
    await using dev = startDev('--lose-nodes', 'off');
    await untilPrinted(dev, 'Or kill a process');
    const script = commandsOf(dev)[0]?.slice('. '.length) ?? '';
    const inClone = { cwd: clone, env: { ...process.env, TMPDIR: join(script, '../..') } };
    // The last line of dev.sh would rebuild the package that other tests are using.
    const line = 'node() { :; }; . examples/dev.sh && exec node examples/follow.js';
    await using caller = startProgram(['sh', '-c', line], inClone);
    const answers = (): readonly string[] => {
      assert.ok(caller.isRunning, caller.stderr);
      return caller.stdout.match(/^elector-\d(?= leads: )/gm) ?? [];
    };
    const leader = await eventually('an answer', () => answers()[0]);
    const pid = new RegExp(`${leader} +pid (\\d+)`).exec(dev.stdout)?.[1];
    process.kill(Number(pid), 'SIGKILL');
    await eventually('an answer of the successor', () => answers().at(-1) !== leader);
    assert.match(caller.stdout, /^ {2}work 127\.0\.0\.1:\d+ (overtaken|not-leading)$/m);

    await caller.stop();
    dev.signal('SIGINT');
    assert.equal(await dev.ended(), 0, dev.stdout + dev.stderr);
    const { exit, stderr } = await runProgram(['sh', '-c', line], inClone);
    assert.equal(exit, 1);
    assert.match(stderr, /^No cluster is up/);
  });
});
