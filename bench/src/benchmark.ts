/**
 * The common frame of all benchmarks. Each measures one table, prints it, and writes it to a file
 * with `--json`. It then ends with 1 if it has found a broken promise.
 */
import { setMaxListeners } from 'node:events';
import { accessSync, constants } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { startLab, Terminal, type Lab, type LabOptions, type Leaderships } from '@herald/lab';
import {
  defineCommand,
  heraldVersion,
  parsedBy,
  ProcessError,
  wholeNumber,
  type Command,
  type ListedCommand,
  type OptionTable,
  type ParsedOptions,
} from '@herald/program';
import { findEtcd, runProgram, TestbedError } from '@herald/testbed';
import {
  circumstancesOf,
  markdownTables,
  tableOf,
  type FigureRows,
  type Table,
} from './figures.ts';
import { findOverlaps } from './overlaps.ts';
import { packedPackage } from './packed.ts';

/**
 * The shutdown time limit, which is long because hundreds of processes and connections have to end.
 */
const shutdownTimeoutMs = 9_000;
/** The limit of every wait. It is long, because hundreds of nodes share the machine. */
const timeoutMs = 180_000;

/** What `--json` writes. */
export interface BenchReport {
  /** When and on what it was measured. */
  readonly caption: string;
  readonly table: Table;
  /** The promises that Herald broke meanwhile. */
  readonly broken?: readonly string[];
}

/** @throws ProcessError `FAILED` if the report has a broken promise. */
export function requirePromisesKept({ broken = [] }: Pick<BenchReport, 'broken'>): void {
  if (broken.length > 0) throw new ProcessError('FAILED', `BROKEN PROMISE: ${broken.join('; ')}`);
}

/** The options and tools that a benchmark gets. */
export class BenchContext<Options = unknown> {
  readonly options: Options;
  readonly signal: AbortSignal;
  /** The limits for every wait. */
  readonly limits: { readonly timeoutMs: number; readonly signal: AbortSignal };
  readonly #terminal = new Terminal(process.stdout);
  readonly #broken: string[] = [];
  readonly #remarks = new Set<string>();
  readonly #leadershipsOfLabs: Leaderships[] = [];

  constructor(name: string, options: Options, signal: AbortSignal) {
    this.options = options;
    this.signal = signal;
    this.limits = { timeoutMs, signal };
    this.#terminal.heading(`Herald bench: ${name}`);
  }

  /** Prints a line of progress. */
  readonly log = (line: string): void => {
    this.#terminal.row('', line);
  };

  /** Notes broken promises. The benchmark goes on, so that its figures are not lost. */
  noteBroken(sentences: readonly string[], where?: string): void {
    for (const each of sentences)
      this.#broken.push(where === undefined ? each : `${where}: ${each}`);
  }

  /** Adds a sentence to the caption below the table. */
  remark(sentence: string): void {
    this.#remarks.add(sentence);
  }

  async startLab(options: LabOptions): Promise<Lab> {
    const progress: LabOptions['progress'] = (part, state, isDone) => {
      this.#terminal.progress(part, state, isDone);
    };
    const lab = await startLab({ signal: this.signal, progress, ...options });
    this.#leadershipsOfLabs.push(lab.electors.leaderships);
    return lab;
  }

  /** Measures the sides one after the other, so that they do not disturb each other. */
  async compare<Side>(
    sides: Readonly<Record<string, () => Promise<Side>>>,
    figures: FigureRows<Side>,
  ): Promise<Table> {
    const measured: Record<string, Side> = {};
    for (const [name, measure] of Object.entries(sides)) {
      this.log(name);
      measured[name] = await measure();
    }
    return tableOf(measured, figures);
  }

  async report(table: Table, file: string | undefined, caption?: string): Promise<BenchReport> {
    for (const { earlier, later } of this.#leadershipsOfLabs.flatMap(({ all }) =>
      findOverlaps(all),
    ))
      this.noteBroken([`${earlier.electorId} and ${later.electorId} led at once (P1)`]);
    const report: BenchReport = {
      caption: [caption ?? (await measuredHere()), ...this.#remarks].join(' '),
      table,
      broken: this.#broken,
    };
    this.#terminal.line(`\n${markdownTables(table)}\n\n${report.caption}\n`);
    if (file !== undefined) await writeFile(file, JSON.stringify(report, undefined, 2));
    return report;
  }
}

async function measuredHere(): Promise<string> {
  const etcd = await findEtcd();
  const version = etcd.kind === 'docker' ? `of ${etcd.image}` : etcd.version;
  const { date, machine } = circumstancesOf(version);
  return `Measured on ${date}: ${machine}, Herald ${heraldVersion} as packed.`;
}

/**
 * Builds the packed package, and has the testbed start its `herald`. `page` and the test runner do so once for all
 * their processes.
 */
export async function usePackedPackage(): Promise<void> {
  const program = fileURLToPath(new URL('bin/herald.js', packedPackage));
  if (process.env['HERALD_TEST_PROGRAM'] === program) return;
  const cwd = fileURLToPath(new URL('../../', import.meta.url));
  const words = [process.execPath, 'scripts/pack.mjs', '--folder'];
  const { exit, stderr } = await runProgram(words, { cwd });
  if (exit !== 0) throw new TestbedError('failed', `Herald could not be packed: ${stderr}`);
  process.env['HERALD_TEST_PROGRAM'] = program;
}

type WithJson<Options extends OptionTable> = ParsedOptions<Options> & { readonly json?: string };

export function defineBenchmark<const Options extends OptionTable>({
  caption,
  run,
  options,
  ...command
}: Pick<Command<Options>, 'name' | 'description' | 'options'> & {
  /** Replaces "Measured on …" under a table whose figures are computed. */
  readonly caption?: string;
  readonly run: (bench: BenchContext<WithJson<Options>>) => Promise<Table>;
}): ListedCommand {
  const { name, description: summary } = command;
  const benchmark = defineCommand({
    ...command,
    options: { ...options, json: fileOption('json', 'Also write the figures to this file') },
    shutdownTimeoutMs: () => shutdownTimeoutMs,
    run: async ({ options: given, signal }) => {
      // The compiler does not see that these are the options of the benchmark, and `--json`.
      const own = given as unknown as WithJson<Options>;
      // Every process has a listener on the signal.
      setMaxListeners(0, signal);
      if (caption === undefined) await usePackedPackage();
      const bench = new BenchContext(name, own, signal);
      requirePromisesKept(await bench.report(await run(bench), own.json, caption));
    },
  });
  return { name, summary, load: () => Promise.resolve(benchmark) };
}

/** `--NAME <count>`. */
export function countOption(
  name: string,
  usual: number,
  description: string,
  { min = 1, max = 1_000 } = {},
) {
  const flag = `--${name} <count>` as const;
  return { flag, schema: wholeNumber({ min, max }), default: String(usual), description } as const;
}

/** `--NAME <file>`. The folder is checked for write access before hours are spent on measuring. */
export function fileOption(name: string, description: string) {
  const schema = parsedBy((file) => {
    accessSync(dirname(resolve(file)), constants.W_OK);
    return file;
  });
  return { flag: `--${name} <file>` as const, schema, optional: true, description } as const;
}
