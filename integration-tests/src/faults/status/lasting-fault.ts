/** A row of the test of `herald status`: a fault that stays until an operator acts, and the cause that must be reported. */
import { runHerald, runUntil } from '@herald/testbed';
import type { EndedProgram } from '@herald/testbed';
import type { Cluster } from '../../test-support/cluster.ts';

/** A busy machine can take long to start a command, and each look waits for the members that are away. */
const patience = { timeoutMs: 120_000, pollMs: 500 };

export interface LastingFault {
  /** That of the row in the fault matrix, if it has one. */
  readonly id: string;
  readonly fault: string;
  /** Has to match one problem, written as `problem -> remedy`. */
  readonly cause: RegExp;
  /**
   * Makes the fault. If it makes callers fail, this resolves only when they do.
   *
   * @returns the options with which `herald status` reaches the broken cluster; default: the shared one
   */
  readonly make: (scene: Scene) => Promise<readonly string[] | undefined> | Promise<void>;
}

export interface Scene {
  /** Is shared by all rows, and healed after each. A row with processes of its own can use its etcd. */
  readonly cluster: Cluster;
  /** Registers what has to be undone before the cluster is healed, the latest first. */
  readonly undo: (step: () => PromiseLike<unknown>) => void;
}

/** The options for asking one node of the shared cluster. */
export function through(cluster: Cluster, nodeId = cluster.nodeIds.at(-1) ?? ''): string[] {
  return ['--keys', cluster.keysOf('client'), '--join', cluster.node(nodeId).address];
}

/** Asks until `herald status` ends with 5 and names the cause. */
export function untilReported(target: readonly string[], cause: RegExp): Promise<void> {
  return untilProblems(target, `the problem ${String(cause)}`, (exit, problems) => {
    return exit === 5 && problems.some((problem) => cause.test(problem));
  });
}

/** So that no row passes on what an earlier one has left. */
export function untilWell(target: readonly string[]): Promise<void> {
  return untilProblems(target, 'that all is well', (exit) => exit === 0);
}

function untilProblems(
  target: readonly string[],
  what: string,
  isSo: (exit: unknown, problems: readonly string[]) => boolean,
): Promise<void> {
  const ask = () => runHerald(['status', '--json', ...target], { HERALD_INSECURE: '' });
  const check = ({ exit, stdout }: EndedProgram): boolean => {
    const { problems = [] } = JSON.parse(stdout || '{}') as {
      problems?: readonly { problem: string; remedy: string }[];
    };
    return isSo(
      exit,
      problems.map(({ problem, remedy }) => `${problem} -> ${remedy}`),
    );
  };
  return runUntil(`herald status to report ${what}`, ask, check, patience);
}
