/** Detects programs that cannot have the guardian of a last will. */
import { isMainThread } from 'node:worker_threads';

/** The globals by which runtimes and packagers show what kind of program is running. */
export interface Host {
  readonly Bun?: { readonly main: string };
  readonly Deno?: { readonly build: { readonly standalone?: boolean } };
  readonly process: Pick<NodeJS.Process, 'env'> & {
    readonly versions: NodeJS.Dict<string>;
    readonly getBuiltinModule?: (name: string) => unknown;
    readonly pkg?: unknown;
    readonly __nexe?: unknown;
  };
}

/** Why this program cannot have a guardian; undefined if it can. */
export function whyNoGuardian(host: Host = globalThis): string | undefined {
  // A worker's pipe closes when the worker ends, although the process keeps running.
  if (!isMainThread) return 'it needs the main thread';
  return isSingleExecutable(host) ? 'a single executable cannot start a guardian' : undefined;
}

/** Whether `process.execPath` starts this program again, instead of the code in its arguments. */
function isSingleExecutable({ Bun, Deno, process }: Host): boolean {
  const sea = process.getBuiltinModule?.('node:sea') as { isSea?: () => boolean } | undefined;
  return (
    sea?.isSea?.() === true ||
    Bun?.main.startsWith('/$bunfs/') === true ||
    Deno?.build.standalone === true ||
    process.pkg !== undefined ||
    process.__nexe !== undefined ||
    (process.versions['electron'] !== undefined && !process.env['ELECTRON_RUN_AS_NODE']) ||
    // Only a guardian gets this variable. With an unknown packager, this ends the chain of copies.
    process.env['HERALD_GUARDIAN'] !== undefined
  );
}
