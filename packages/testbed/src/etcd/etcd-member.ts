/** One member of an etcd, as a program. Its data and ports stay the same when it is stopped and started again. */
import { eventually, type WaitLimits } from '../eventually.ts';
import { startProgram, type Program } from '../program/program.ts';
import { TestbedError } from '../testbed-error.ts';
import { isHealthy, type EtcdCredentials } from './ask-etcd.ts';

/** Log lines that are kept for the error message if the member fails to start. */
const keptLinesMax = 100;

interface MemberPlan {
  readonly name: string;
  /** The URL for its clients. */
  readonly clientEndpoint: string;
  /** Returns the program and its flags. Called at each start. */
  readonly words: () => readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Returns the credentials for health checks. */
  readonly access: () => EtcdCredentials;
}

export class EtcdMember {
  readonly name: string;
  readonly clientEndpoint: string;
  readonly #plan: MemberPlan;
  #program: Program | undefined;

  constructor(plan: MemberPlan) {
    this.name = plan.name;
    this.clientEndpoint = plan.clientEndpoint;
    this.#plan = plan;
  }

  /** Undefined while it is stopped. */
  get pid(): number | undefined {
    return this.#program?.exit === undefined ? this.#program?.pid : undefined;
  }

  /** Resolves when the member answers, which requires a running quorum. */
  async start(limits?: WaitLimits): Promise<void> {
    const { name, words, env, access } = this.#plan;
    if (this.#program === undefined || this.pid === undefined) {
      this.#program = startProgram(words(), { name, env, keptLinesMax });
    }
    await untilServing(this.clientEndpoint, this.#program, access, limits);
  }

  /**
   * Stops the member. SIGTERM lets it hand over the Raft leadership, and SIGKILL acts like a crash.
   */
  async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    await this.#program?.stop({ signal });
  }

  /** Lets this process exit while the member runs. It applies until the member's next start. */
  unref(): void {
    this.#program?.unref();
  }

  /** Freezes the process. Its connections stay open, but it answers nothing. */
  pause(): void {
    this.#program?.pause();
  }

  resume(): void {
    this.#program?.resume();
  }
}

export async function untilServing(
  endpoint: string,
  etcd: Program,
  access: () => EtcdCredentials = () => ({}),
  limits?: WaitLimits,
): Promise<void> {
  const serves = async (note: (error: unknown) => undefined): Promise<boolean> => {
    if (etcd.exit !== undefined) throw new TestbedError('failed', etcd.describeEnd());
    return isHealthy(endpoint, access()).catch((error: unknown) => {
      const remedy = "allow loopback with nock.enableNetConnect('127.0.0.1')";
      if ((error as Error).name === 'NetConnectNotAllowedError')
        throw new TestbedError('failed', `nock blocks the connection to etcd: ${remedy}`);
      note(error);
      return false;
    });
  };
  await eventually(`${etcd.name} to answer`, serves, { pollMs: 50, ...limits });
}
