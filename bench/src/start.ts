/**
 * Measures the start-up cost of this checkout's published program and client.
 *
 * Leave `NODE_EXTRA_CA_CERTS` unset, because Node reads those certificates at each start.
 */
import { execFile } from 'node:child_process';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { parseElectionName } from '@herald/core';
import { readKeys } from '@herald/lab';
import {
  foundCluster,
  putEtcdOnPath,
  startEtcd,
  startHerald,
  temporaryFolder,
  totalUsage,
  type ProcessUsage,
} from '@herald/testbed';
import { channelOptions, insecureChannel, NodeClient } from '@herald/wire';
import { countOption, defineBenchmark } from './benchmark.ts';
import { median, unknown, withUnit } from './figures.ts';
import { keyVariables, makeKeys } from './keys.ts';

const execute = promisify(execFile);
const election = parseElectionName('payments');
/** The row that the others are compared with. */
const grpcImport = "`import '@grpc/grpc-js'`";
const watchers = 1_000;
/** Makes Node print its peak memory when it exits. */
const printMemory = `data:text/javascript,process.on('exit',()=>process.stderr.write('\\nmemory '+process.resourceUsage().maxRSS))`;

const checkout = new URL('../../', import.meta.url);
/** The published files that users load. */
const program = fileURLToPath(new URL('dist/herald/bin/herald.js', checkout));
const clientUrl = new URL('dist/client/library/index.mjs', checkout).href;

/** One kind of start. Each call starts a new process. */
interface Start {
  readonly cpuSeconds: () => Promise<number>;
  readonly memory: () => Promise<string>;
}

export const start = defineBenchmark({
  name: 'start',
  description:
    'what a start of herald costs, beside bare Node and etcdctl; a node at rest, and a watcher',
  options: {
    runs: countOption('runs', 15, 'How often each command is started'),
  },
  run: async ({ options: { runs }, signal, log }) => {
    await execute(process.execPath, ['scripts/pack.mjs', '--folder'], { cwd: checkout });
    // Start as users do, without a compile cache.
    delete process.env['NODE_COMPILE_CACHE'];
    await putEtcdOnPath();
    await using etcd = await startEtcd({ signal });
    await foundCluster(etcd, 'bench');
    await using folder = await temporaryFolder('herald-bench');
    const keys = await makeKeys(folder.path);
    const listen = ['--listen', '127.0.0.1:0'];
    // An elector only needs a service that listens, so etcd stands in for one.
    const stands = [
      '--etcd',
      etcd.endpoint,
      '--election',
      `payments=${new URL(etcd.endpoint).host}`,
    ];
    const elects = ['elector', '--id', 'elector', ...listen, ...stands];
    await using elector = startHerald(elects, keyVariables(keys, 'elector'), { program });
    const address = String((await elector.logged('elector ready'))['address']);
    await elector.logged('leadership started');

    const node = process.execPath;
    const imports = (url: string) => [
      node,
      '--input-type=module',
      '-e',
      `import ${JSON.stringify(url)}`,
    ];
    const asks = ['leader', '--election', election, '--join', address, '--keys', `${keys}/client`];
    const command = (...words: string[]): Start => ({
      cpuSeconds: () => cpuSecondsOf(words, signal),
      memory: () => memoryOf(words, signal),
    });
    const starts = new Map([
      ['bare Node', command(node, '-e', '0')],
      ['`etcdctl version`', command('etcdctl', 'version')],
    ]);
    for (const words of [['--version'], ['--help'], asks])
      starts.set(`\`herald ${words[0] ?? ''}\``, command(node, program, ...words));
    const standsBy = [...listen, ...stands, '--join', address];
    starts.set('`herald elector` until standby', standby(standsBy, keys));
    starts.set("`import '@herald/client'`", command(...imports(clientUrl)));
    starts.set(grpcImport, command(...imports(import.meta.resolve('@grpc/grpc-js'))));
    log('starts');
    const rows = await measureStarts(starts, runs);
    log('a node');
    const serves = ['node', '--id', 'node', '--join', address, ...listen];
    await using served = startHerald(serves, keyVariables(keys, 'node'), { program });
    const nodeAddress = String((await served.logged('node ready'))['address']);
    const { eventUs, rssMiB } = await measureNode(served.pid, nodeAddress, keys, signal);
    return [
      ['', 'CPU', 'times grpc-js', 'memory'],
      ...rows,
      ['a node at rest', unknown, unknown, withUnit(rssMiB, 0, 'MiB')],
      ['a watch event, for each watcher', withUnit(eventUs, 1, 'µs'), unknown, unknown],
    ];
  },
});

/**
 * Returns a row for each start. The starts take turns, so that changes in the machine's speed
 * affect all alike.
 */
async function measureStarts(
  starts: ReadonlyMap<string, Start>,
  runs: number,
): Promise<readonly string[][]> {
  const seconds = new Map([...starts.keys()].map((what) => [what, [] as number[]]));
  for (let run = 0; run < runs; run++) {
    for (const [what, { cpuSeconds }] of starts) seconds.get(what)?.push(await cpuSeconds());
  }
  const cpuMs = (what: string): number => 1_000 * median(seconds.get(what) ?? []);
  const rows: string[][] = [];
  for (const [what, { memory }] of starts) {
    const ratio = (cpuMs(what) / cpuMs(grpcImport)).toFixed(1);
    rows.push([what, withUnit(cpuMs(what), 0, 'ms'), ratio, await memory()]);
  }
  return rows;
}

let standbyCount = 0;

/** An elector with keys, from `exec` until it is ready. `words` name an election that has a leader. */
function standby(words: readonly string[], keys: string): Start {
  const usage = async (): Promise<ProcessUsage | undefined> => {
    const elects = ['elector', '--id', `standby-${++standbyCount}`, ...words];
    await using elector = startHerald(elects, keyVariables(keys, 'elector'), { program });
    await elector.logged('elector ready');
    const used = await totalUsage([elector.pid]);
    await elector.stop();
    return used;
  };
  return {
    cpuSeconds: async () => (await usage())?.cpuSeconds ?? NaN,
    memory: async () => withUnit((await usage())?.rssMiB, 0, 'MiB'),
  };
}

async function cpuSecondsOf(words: readonly string[], signal: AbortSignal): Promise<number> {
  const script = 'TIMEFORMAT="cpu %U %S"; time "$@" >/dev/null 2>&1';
  const { stderr } = await execute('bash', ['-c', script, 'bash', ...words], { signal });
  const [, user, system] = /cpu (\S+) (\S+)/.exec(stderr) ?? [];
  return Number(user) + Number(system);
}

/** The peak memory is known only for Node programs. */
async function memoryOf(
  [command, ...rest]: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  if (command !== process.execPath) return unknown;
  const { stderr } = await execute(command, ['--import', printMemory, ...rest], { signal });
  const kib = Number(/\nmemory (\d+)/.exec(stderr)?.[1]);
  return withUnit(kib / 1_024, 0, 'MiB');
}

/**
 * Measures a node's cost per watch event. A leader renews about once a second, and each watcher
 * gets an event.
 */
async function measureNode(
  pid: number,
  address: string,
  keys: string,
  signal: AbortSignal,
): Promise<{ readonly eventUs: number; readonly rssMiB: number | undefined }> {
  const cpuSeconds = async (): Promise<number> => (await totalUsage([pid]))?.cpuSeconds ?? NaN;
  const over = async (seconds: number): Promise<number> => {
    const before = await cpuSeconds();
    await delay(seconds * 1_000, undefined, { signal });
    return ((await cpuSeconds()) - before) / seconds;
  };
  await delay(10_000, undefined, { signal });
  const atRest = await over(10);
  const usage = await totalUsage([pid]);

  const credentials = readKeys(keys, 'client')?.tls.channel('member') ?? insecureChannel();
  const client = new NodeClient(address, credentials, channelOptions.query);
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
  return { eventUs, rssMiB: usage?.rssMiB };
}
