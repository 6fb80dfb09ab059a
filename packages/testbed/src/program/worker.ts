/**
 * Node processes that serve functions, which are called by messages over Node's IPC channel.
 * Arguments and results are copied as by `structuredClone`.
 */
import { EventEmitter, once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { patienceMs } from '../eventually.ts';
import { TestbedError } from '../testbed-error.ts';
import { timeLimit } from '../time-limit.ts';
import { Program, type ProgramOptions } from './program.ts';

/** Output lines that are kept for the error message if the worker ends. */
const keptLinesMax = 200;

/**
 * Doubles Node's default size of the young generation of the heap. That halves the number of
 * garbage collections, and costs about 25 MiB per worker. It matters because a collection stops the
 * whole process, which may represent hundreds of machines.
 */
const nodeFlags = ['--max-semi-space-size=32'];

type Functions<Worker> = { readonly [Name in keyof Worker]: (...args: never[]) => unknown };

interface WorkerRequest {
  readonly id: number;
  readonly name: string;
  readonly args: readonly never[];
}

type WorkerResponse =
  | { readonly id: number; readonly value: unknown }
  | { readonly id: number; readonly error: unknown };

interface WorkerOptions extends ProgramOptions {
  /** A command prefix before Node, such as a shell that sets limits. */
  readonly before?: readonly string[];
  readonly nodeFlags?: readonly string[];
}

/** A worker process. `Offered` is the type of the functions that it serves. */
export class Worker<Offered extends Functions<Offered>> extends Program {
  /** Emits each reply under the id of its call. */
  readonly #replies = new EventEmitter();
  readonly #ended = new AbortController();
  #lastId = 0;

  /** @param script The module that calls `serveWorker`. */
  constructor(
    name: string,
    script: URL,
    { before = [], nodeFlags: flags = nodeFlags, onMessage, ...options }: WorkerOptions = {},
  ) {
    super([...before, process.execPath, ...flags, fileURLToPath(script)], {
      name,
      keptLinesMax,
      ...options,
      onMessage: (message) => {
        const { id } = message as Partial<WorkerResponse>;
        if (id === undefined) onMessage?.(message);
        else this.#replies.emit(String(id), message);
      },
    });
    void this.ended().then(() => {
      this.#ended.abort();
    });
  }

  /** @throws TestbedError `timeout`; `failed` when the function threw or the process has ended. */
  async call<Name extends keyof Offered & string>(
    name: Name,
    ...args: Parameters<Offered[Name]>
  ): Promise<Awaited<ReturnType<Offered[Name]>>> {
    const id = ++this.#lastId;
    using limit = timeLimit(patienceMs, this.#ended.signal);
    const { signal } = limit;
    const replied = once(this.#replies, String(id), { signal }) as Promise<[WorkerResponse]>;
    this.send({ id, name, args } satisfies WorkerRequest);
    const [reply] = await replied.catch((cause: unknown) => {
      if (!this.isRunning) throw new TestbedError('failed', this.describeEnd(), { cause });
      throw new TestbedError('timeout', `${this.name}: no reply to "${name}"`, { cause });
    });
    if ('error' in reply) {
      const { error: cause } = reply;
      throw new TestbedError('failed', `${this.name}: ${String(cause)}`, { cause });
    }
    // The cast is safe, because the worker runs the same build as this process.
    return reply.value as Awaited<ReturnType<Offered[Name]>>;
  }
}

/** Runs in the worker. Answers calls until the parent process is gone or asks it to end. */
export function serveWorker<Offered extends Functions<Offered>>(
  functions: Offered,
  close: () => Promise<void> = () => Promise.resolve(),
): void {
  process.on('SIGTERM', () => {
    void close().then(() => process.exit(0));
  });
  process.on('disconnect', () => process.exit(0));
  process.on('message', (message) => {
    const { id, name, args } = message as WorkerRequest;
    const send = (reply: WorkerResponse): void => {
      process.send?.(reply, undefined, undefined, () => undefined);
    };
    Promise.resolve()
      .then(() => functions[name as keyof Offered](...args))
      .then(
        (value) => {
          send({ id, value });
        },
        (error: unknown) => {
          send({ id, error });
        },
      );
  });
  // The parent may have gone before we started listening.
  if (!process.connected) process.exit(0);
}
