/**
 * Every command of `herald --help`, in the production setting. The tests share one cluster and run in order. The last
 * one fails if a command has not run.
 */
import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { after, test } from 'node:test';
import {
  eventually,
  heraldProgram,
  ownNetwork,
  runUntil,
  type EndedProgram,
  type Program,
} from '@herald/testbed';
import type { Host } from '@herald/testbed/hosts';
import { keysOf } from './keys.ts';
import {
  cluster,
  deadHost,
  etcdEndpoints,
  prefix,
  seedList,
  startProduction,
} from './production.ts';

const electors = ['app-1', 'app-2', 'app-3', 'worker-1', 'worker-2'];
const production = await startProduction(ownNetwork(), { herald: heraldProgram(), electors });
const hosts: Host[] = [];
for (const id of electors) hosts.push(await production.addHost(id, id));
/** The clock of `ahead` is 20 s ahead of that of `behind`. */
const [ahead, behind, third, worker1, worker2] = hosts as [Host, Host, Host, Host, Host];
const apps = [ahead, behind, third];
const web = await production.addHost('web', 'node');
const laptop = await production.addHost('laptop', 'operator');

const join = ['--join', seedList(...apps.map(({ name }) => `${name}:7400`)).join()];
/** Other tests can stall etcd or a leader for seconds. */
const lease = ['--ttl', '10s'];
const started: { readonly line: string; readonly program: Program }[] = [];

after(async () => {
  for (const { program } of started) await program[Symbol.asyncDispose]();
  await production[Symbol.asyncDispose]();
});

function startWith(env: Record<string, string>, host: Host, words: readonly string[]): Program {
  const program = host.start(['herald', ...words], { env });
  started.push({ line: words.join(' '), program });
  return program;
}

/** Starts `herald`. Only the hosts of electors have variables, those of docs/JOBS.md. */
function start(host: Host, ...words: readonly string[]): Program {
  const toEtcd = { HERALD_ETCD: etcdEndpoints.join(), HERALD_PREFIX: prefix };
  const env = hosts.includes(host) ? { ...toEtcd, HERALD_KEYS: keysOf(host.name) } : {};
  return startWith(env, host, words);
}

async function run(host: Host, ...words: readonly string[]): Promise<Program> {
  const program = start(host, ...words);
  await program.ended();
  return program;
}

/** The output of a command that must succeed. */
async function output(host: Host, ...words: readonly string[]): Promise<string> {
  const program = await run(host, ...words);
  assert.equal(program.exit, 0, program.describeEnd());
  return program.stdout;
}

const ask = (...words: readonly string[]): Promise<string> => output(laptop, ...words);
const outcomeOf = ({ exit, stdout, stderr }: EndedProgram) => [exit, stdout, stderr];

function untilAnswer(words: readonly string[], code: number, pattern: RegExp): Promise<void> {
  return runUntil(
    pattern.source,
    () => run(laptop, ...words),
    ({ exit, stdout }) => exit === code && pattern.test(stdout),
  );
}

function untilPrinted(program: Program, pattern: RegExp): Promise<boolean> {
  return eventually(`${program.name} to print ${pattern.source}`, () => {
    assert.ok(program.isRunning, program.describeEnd());
    return pattern.test(program.stdout);
  });
}

test('certs keeps the folders that it has made, and keys show finds a signing key among the trusted', async () => {
  const { keys } = production;
  const lines = (await output(keys.maker, ...keys.command, '--json')).split('\n');
  const folders = lines.map((line) => JSON.parse(line) as Record<string, string>);
  assert.deepEqual(
    folders.map(({ outcome }) => outcome),
    Array<string>(12).fill('kept'),
  );
  const signing = await output(ahead, 'keys', 'show', `${keysOf(ahead.name)}/signing.key`);
  const trusted = await output(web, 'keys', 'show', `${keysOf('node')}/trusted-keys.pem`);
  assert.match(trusted, new RegExp(`^${signing.split(' ')[0]} +public`, 'm'));
});

test('keys new writes a pair, and names a folder that the user cannot write', async () => {
  const { keyId } = JSON.parse(await ask('keys', 'new', '--out', laptop.home, '--json')) as {
    readonly keyId: string;
  };
  assert.match(await ask('keys', 'show', `${laptop.home}/signing.pub`), new RegExp(`^${keyId} `));
  const refused = await run(laptop, 'keys', 'new', '--out', 'keys');
  assert.equal(refused.exit, 2, refused.stderr);
  assert.match(refused.stderr, /--out/);
});

test('completion completes a command in bash', async () => {
  const complete = 'COMP_WORDS=(herald step) COMP_CWORD=1; _herald; echo "${COMPREPLY[@]}"';
  const script = `${await ask('completion', 'bash')}\n${complete}`;
  assert.equal(await laptop.output(['bash', '-c', script]), 'step-down');
});

test("init needs no more than an elector's rights, and can be repeated", async () => {
  assert.match(await output(ahead, 'init'), /^cluster shop .* exists already/);
});

test('elector and node form a cluster, which status shows after use', async () => {
  for (const host of apps) {
    const election = ['--election', `payments=${host.name}:8080`, '--check', 'off'];
    const elector = start(
      host,
      'elector',
      ...election,
      ...lease,
      '--advertise',
      host.name,
      ...join,
    );
    await elector.logged(host === ahead ? 'leadership started' : 'elector ready');
  }
  const node = start(
    web,
    'node',
    '--id',
    'web',
    '--keys',
    keysOf('node'),
    '--advertise',
    'web',
    ...join,
  );
  await node.logged('new leader', (line) => line['leader'] === 'app-1');

  const seeds = seedList('web:7410', 'app-1:7400').join();
  await ask('use', '--join', seeds, '--keys', keysOf('operator'));
  assert.ok((await ask('use')).includes(seeds));
  await untilAnswer(
    ['status'],
    0,
    /^cluster shop,[^]*next to lead[^]*4 members: 4 live\s+Note: .*no member answers at retired:7400.*\s+All is well/,
  );
});

test("the setting holds: Herald's keys are below the prefix, and the laptop cannot reach etcd", async () => {
  const keys = (await production.etcd.ctl('get', '', '--prefix', '--keys-only')).split(/\n+/);
  for (const key of keys.filter(Boolean)) assert.ok(key.startsWith(`${prefix}/${cluster}/`), key);
  const dial = `net.connect(2379, 'etcd-1').on('error', ({ code }) => console.log(code))
    .on('connect', () => console.log('connected')); setTimeout(process.exit, 1000)`;
  assert.equal(await laptop.output(['node', '-e', dial]), '');
  const beyondRights = ['--etcd', etcdEndpoints.at(-1)!, '--prefix', 'herald'];
  const elsewhere = await run(ahead, 'history', 'payments', ...beyondRights);
  assert.match(elsewhere.stderr, /permission denied/i);
});

test('leader, members, links, convergence and trace describe the cluster', async () => {
  const answers = {
    'leader --verify': /^payments is led by app-1\n +address +app-1:8080[^]*verified +yes/,
    members: /^web +web:7410 +node +up[^]*4 live in cluster shop$/m,
    'links app-1': /^app-1 has \d links?, [1-9] of them in the tree$/m,
    'links app-2': /^app-2 has \d links?, [1-9] of them in the tree$/m,
    convergence: /^payments: 4 of 4 members hold epoch \d+$/,
    trace: /^app-1 +0 .*(\n +(app-2|app-3|web) +[1-3] .*){3}$/m,
  };
  const check = async ([line, answer]: [string, RegExp]): Promise<void> =>
    assert.match(await ask(...line.split(' ')), answer);
  await Promise.all(Object.entries(answers).map(check));
});

test('doctor reports the dead entries, and nothing else', async () => {
  const living = ['--join', 'app-1:7400', '--etcd', etcdEndpoints.slice(1).join()];
  const [well, inText, inJson] = await Promise.all([
    run(behind, 'doctor', ...living, '--timeout', '20s'),
    run(third, 'doctor', ...join, '--timeout', '8s'),
    run(laptop, 'doctor', '--json', '--timeout', '8s'),
  ]);
  assert.deepEqual([inText.exit, inText.stderr], [5, '']);
  // An older etcd has known faults.
  assert.equal(well.exit, /^WRONG +etcd \S+: version 3/m.test(well.stdout) ? 5 : 0, well.stdout);
  const wrong = inText.stdout.match(/(?<=^WRONG +)\S+ \S+(?=: (?!version 3\.))/gm);
  assert.deepEqual(wrong, [`member ${deadHost}:7400`, `etcd ${etcdEndpoints[0]}`], inText.stdout);
  for (const line of [
    /^ok +member app-1:7400: app-1 of cluster shop answers/m,
    /^ok +cluster shop: 1 election with a leader/m,
    /^ok +clock app-2:7400: runs at the speed of the local clock/m,
    /^(ok|WRONG) +etcd https:\/\/etcd-3:2379: (healthy, )?version 3\.\d+/m,
    /^ok +certificate \S+cert\.pem: ends on/m,
  ]) {
    assert.match(inText.stdout, line);
  }

  const { findings, isWell } = JSON.parse(inJson.stdout) as {
    readonly isWell: boolean;
    readonly findings: readonly { readonly check: string; readonly remedy: string | null }[];
  };
  const toMend = findings.filter(({ remedy }) => remedy !== null).map(({ check }) => check);
  assert.deepEqual([inJson.exit, isWell, toMend], [5, false, ['member']], inJson.stdout);
});

test('step-down hands over, which watch and top show, and history records', async () => {
  const [watch, top] = [start(laptop, 'watch'), start(laptop, 'top')];
  await untilPrinted(watch, /leader .* app-1 at app-1:8080/);
  await untilPrinted(top, /payments: app-1; all is well/);
  assert.match(
    await ask('step-down', 'payments', '--to', 'app-2', '--reason', 'drill'),
    /app-2 leads$/,
  );
  await untilPrinted(watch, /leader .* app-2 at app-2:8080/);
  await untilPrinted(top, /payments: app-2; all is well/);
  await Promise.all([watch.stop(), top.stop()]);

  const recorded =
    /^\d+ +app-1 .* step-down by \S+: drill(; refused new work for .*)?\n\d+ +app-2 .* now$/m;
  await untilAnswer(['history'], 0, recorded);
  assert.match(await output(third, 'history', 'payments'), recorded);
});

test('pause moves the leadership, status names the remedy once no standby is left, and resume ends it', async () => {
  await ask('pause', 'app-3');
  assert.match(await ask('pause', 'app-2'), /payments: app-1 leads/);
  await untilAnswer(['status'], 5, /herald resume app-[23]/);
  await Promise.all([ask('resume', 'app-2'), ask('resume', 'app-3')]);
  await untilAnswer(['status'], 0, /^app-2 +standby[^]*^app-3 +standby[^]*All is well/m);
});

function startRun(host: Host, election: string, ...words: readonly string[]): Program {
  const member = ['--advertise', host.name, ...join, '--log-level', 'info'];
  return start(host, 'run', '--election', election, ...member, ...words);
}

test('run keeps its command on one host, and moves it when that copy stops', async () => {
  const command = ['--', 'sh', '-c', 'trap "exit 0" TERM; echo "on $(hostname)"; sleep 600 & wait'];
  const first = startRun(worker1, 'worker', ...command);
  await first.logged('on worker-1');
  const second = startRun(worker2, 'worker', ...command);
  await untilAnswer(['status', 'worker'], 0, /^worker-2 +standby/m);
  assert.deepEqual(second.loggedSoFar('on worker-2'), []);
  assert.equal(await first.stop(), 0);
  await second.logged('on worker-2');
  assert.equal(await second.stop(), 0);
});

test('runs gives orders for a job, and an elector logs who gave them', async () => {
  const worker = startRun(worker1, 'yearly', '--schedule', '@yearly', '--', 'sh', '-c', 'exit 3');
  await worker.logged('waiting for the next run');
  await ask('runs', 'yearly', '--now');
  const { by, order } = await eventually('the order in a log', () =>
    started
      .flatMap(({ program }) => program.loggedSoFar('order for a job taken from an operator'))
      .at(0),
  );
  assert.deepEqual([order, String(by).split(':')[0]], ['run', laptop.address]);
  await worker.logged('run ended');
  await untilAnswer(['runs'], 5, /^yearly .* on worker-1 +failed: exit code 3 /m);

  assert.match(await ask('runs', 'yearly', '--hold'), /Z, ordered by 10\..*\n.* held by 10\./);
  const refused = await run(laptop, 'runs', 'yearly', '--now');
  assert.equal(refused.exit, 1);
  assert.match(refused.stderr, /Release it first: herald runs yearly --release/);
  assert.match(await ask('runs', 'yearly', '--release'), /next: 20/);
  assert.doesNotMatch(await ask('runs', 'yearly', '--forget'), /exit code 3/);
  assert.equal(await worker.stop(), 0);
});

test('P11: once runs on one host with its exit code, and the others exit silently with 0', async () => {
  const file = `${laptop.home}/exit-code`;
  const script = `echo "due $HERALD_DUE"; until [ -s "$0" ]; do sleep 0.1; done; exit "$(cat "$0")"`;
  const words = ['once', 'nightly', '--schedule', '@yearly', '--', 'sh', '-c', script, file];
  const all = apps.map((host) => start(host, ...words));
  const one = await eventually('the command', () => all.find(({ stdout }) => stdout !== ''));
  for (const other of all.filter((each) => each !== one)) {
    await other.ended();
    assert.deepEqual(outcomeOf(other), [0, '', '']);
  }
  await writeFile(file, '3');
  await one.ended();
  assert.deepEqual(outcomeOf(one), [3, `due ${new Date().getUTCFullYear()}-01-01T00:00:00Z`, '']);
  // On the host of the run, the variables of faketime would make this look like another crontab line.
  const later = apps[all.indexOf(one)] === behind ? ahead : behind;
  assert.deepEqual(outcomeOf(await run(later, ...words)), [0, '', '']);
  assert.deepEqual((await ask('runs', 'nightly')).match(/(?<=^20.* )(ok|failed.*)$/gm), [
    'failed: exit code 3',
  ]);
});

test('P11.6: once --now runs on a host whose clock is behind the last manual run', async () => {
  for (const host of [ahead, behind]) {
    const words = ['once', 'nightly', '--schedule', '@yearly', '--now', '--', 'hostname'];
    assert.equal(await output(host, ...words), host.name);
  }
  assert.match(
    await output(third, 'runs', 'nightly'),
    /ordered by app-1 .* ok\n.*ordered by app-2 .* ok\n/,
  );
});

test('lineage raise lets the electors continue after a restore', async () => {
  await production.etcd.restore();
  await untilAnswer(['status'], 5, /herald lineage raise/);
  const raise = await run(laptop, 'lineage', 'raise', '--yes');
  assert.equal(raise.exit, 0, raise.describeEnd());
  assert.match(raise.stdout, /raised to lineage \d{8}/);
  assert.match(raise.stderr, /^note: a member is left out: .*retired:7400/);
  await untilAnswer(['status', 'payments'], 0, /All is well/);
  assert.match(await ask('leader', 'payments', '--verify'), /version \d{8}\.\d+/);
});

test('dev --once shows the main job, writes the report, and leaves no other file', async () => {
  const folder = await laptop.output(['mktemp', '--directory', `--tmpdir=${laptop.home}`]);
  const words = ['dev', '--nodes', '4', '--ttl', '2s', '--once', '--lose-nodes', 'off'];
  const report = ['--json', `${folder}/report.json`];
  const dev = startWith({ TMPDIR: folder }, laptop, [...words, ...report]);
  assert.equal(await dev.ended(), 0, dev.stdout + dev.stderr);
  assert.ok(!dev.stdout.includes('\u001b'), 'plain text when not to a terminal');
  const { changes } = JSON.parse(await readFile(`${folder}/report.json`, 'utf8')) as {
    readonly changes: readonly { readonly cause: string; readonly reached: number }[];
  };
  assert.deepEqual(
    changes.map(({ cause, reached }) => `${cause} ${reached}`),
    ['elected 4', 'crash 4', 'step-down 4'],
  );
  assert.deepEqual(await readdir(folder), ['report.json']);
});

test('every command of herald --help has run', async () => {
  const commands: readonly string[] =
    (await ask('--help')).match(/(?<=^ {2})[a-z-]+( [a-z-]+)?(?= {2})/gm) ?? [];
  assert.ok(commands.includes('lineage raise'), commands.join());
  const hasRun = (command: string): boolean =>
    started.some(({ line }) => `${line} `.startsWith(`${command} `));
  assert.deepEqual(
    commands.filter((command) => !hasRun(command)),
    [],
  );
});
