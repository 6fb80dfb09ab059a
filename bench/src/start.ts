import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import { parseElectionName } from '@herald/core';
import { putEtcdOnPath, startEtcd, startHerald, totalUsage } from '@herald/testbed';
import { channelOptions, NodeClient } from '@herald/wire';
import { countOption, defineBenchmark } from './benchmark.ts';
import { median, unknown, withUnit } from './figures.ts';

const execute = promisify(execFile);
const election = parseElectionName('payments');
const watchers = 1_000;
/** Node writes the most memory that it had, when it ends. */
const printMemory = `data:text/javascript,process.on('exit',()=>process.stderr.write('\\nmemory '+process.resourceUsage().maxRSS))`;

export const start = defineBenchmark({
  name: 'start',
  description:
    'what a start of herald costs, beside bare Node and etcdctl; a node at rest, and a watcher',
  options: {
    runs: countOption('runs', 15, 'How often each command is started'),
  },
  run: async ({ options: { runs }, signal, log }) => {
    const { client, program } = await publishedFiles();
    await putEtcdOnPath();
    await using etcd = await startEtcd({ signal });
    const listen = ['--listen', '127.0.0.1:0', '--insecure'];
    // A service that listens is all that an elector asks for, and etcd does.
    const stands = [
      '--etcd',
      etcd.endpoint,
      '--election',
      `payments=${new URL(etcd.endpoint).host}`,
    ];
    const elects = ['elector', '--id', 'elector', ...listen, ...stands];
    await using elector = startHerald(elects, {}, { program });
    const address = String((await elector.logged('elector ready'))['address']);
    await elector.logged('leadership started');

    const node = process.execPath;
    const asks = ['leader', '--election', election, '--join', address, '--insecure'];
    const commands = new Map([
      ['bare Node', [node, '-e', '0']],
      ['`etcdctl version`', ['etcdctl', 'version']],
    ]);
    for (const words of [['--version'], ['--help'], asks])
      commands.set(`\`herald ${words[0] ?? ''}\``, [node, program, ...words]);
    const libraries = {
      '@herald/client': client,
      '@grpc/grpc-js': import.meta.resolve('@grpc/grpc-js'),
    };
    for (const [name, url] of Object.entries(libraries)) {
      const script = `import ${JSON.stringify(url)}`;
      commands.set(`\`import '${name}'\``, [node, '--input-type=module', '-e', script]);
    }
    log('starts');
    const rows = [['', 'CPU', 'memory'], ...(await measureStarts(commands, runs, signal))];
    log('a node');
    await using served = startHerald(
      ['node', '--id', 'node', '--join', address, ...listen],
      {},
      { program },
    );
    const nodeAddress = String((await served.logged('node ready'))['address']);
    return [...rows, ...(await measureNode(served.pid, nodeAddress, signal))];
  },
});

/** The path of the program and the URL of the client as they are published, which is what users load. */
async function publishedFiles(): Promise<{ readonly client: string; readonly program: string }> {
  const root = new URL('../../', import.meta.url);
  const cwd = fileURLToPath(root);
  await execute(process.execPath, ['scripts/pack.mjs', '--folder'], { cwd });
  return {
    client: `${root.href}dist/client/library/index.mjs`,
    program: `${cwd}dist/herald/bin/herald.js`,
  };
}

/** A row for each command. The commands take turns, so that a machine that changes its speed treats all alike. */
async function measureStarts(
  commands: ReadonlyMap<string, readonly string[]>,
  runs: number,
  signal: AbortSignal,
): Promise<readonly string[][]> {
  const starts = [...commands].map(([what, words]) => ({ what, words, seconds: [] as number[] }));
  for (let run = 0; run < runs; run++) {
    for (const { words, seconds } of starts) seconds.push(await cpuSecondsOf(words, signal));
  }
  const rows: string[][] = [];
  for (const { what, words, seconds } of starts) {
    rows.push([what, withUnit(median(seconds), 2, 's'), await memoryOf(words, signal)]);
  }
  return rows;
}

async function cpuSecondsOf(words: readonly string[], signal: AbortSignal): Promise<number> {
  const script = 'TIMEFORMAT="cpu %U %S"; time "$@" >/dev/null 2>&1';
  const { stderr } = await execute('bash', ['-c', script, 'bash', ...words], { signal });
  const [, user, system] = /cpu (\S+) (\S+)/.exec(stderr) ?? [];
  return Number(user) + Number(system);
}

/** Known for programs of Node's only. */
async function memoryOf(
  [program, ...rest]: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  if (program !== process.execPath) return unknown;
  const { stderr } = await execute(program, ['--import', printMemory, ...rest], { signal });
  const kib = Number(/\nmemory (\d+)/.exec(stderr)?.[1]);
  return withUnit(kib / 1_024, 0, 'MiB');
}

/** A leader renews its record about once a second, and each watcher is told. */
async function measureNode(
  pid: number,
  address: string,
  signal: AbortSignal,
): Promise<readonly string[][]> {
  const cpuSeconds = async (): Promise<number> => (await totalUsage([pid]))?.cpuSeconds ?? NaN;
  const over = async (seconds: number): Promise<number> => {
    const before = await cpuSeconds();
    await delay(seconds * 1_000, undefined, { signal });
    return ((await cpuSeconds()) - before) / seconds;
  };
  await delay(10_000, undefined, { signal });
  const atRest = await over(10);
  const usage = await totalUsage([pid]);

  const client = new NodeClient(address, credentials.createInsecure(), channelOptions.query);
  let events = 0;
  const calls = Array.from({ length: watchers }, () => {
    const call = client.watchLeader({ election, includeRenewals: true, minVersion: undefined });
    return call.on('data', () => events++).on('error', () => undefined);
  });
  await delay(3_000, undefined, { signal });
  events = 0;
  const seconds = 20;
  const busy = await over(seconds);
  const eventUs = (1e6 * (busy - atRest) * seconds) / events;
  for (const call of calls) call.cancel();
  client.close();
  return [
    ['a node at rest', unknown, withUnit(usage?.rssMiB, 0, 'MiB')],
    ['a watch event, for each watcher', withUnit(eventUs, 1, 'µs'), unknown],
  ];
}
