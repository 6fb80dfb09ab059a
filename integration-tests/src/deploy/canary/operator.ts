/** An operator's shell, with `herald`, the scripts of docs/ROLLOUT.md, and an `ssh` that the test carries out. */
import { mkdir, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import {
  heraldProgram,
  listenOnLoopback,
  portOf,
  startProgram,
  type Program,
} from '@herald/testbed';
import { saveScripts } from './printed.ts';

export interface Operator extends Disposable {
  start(script: string, variables?: NodeJS.ProcessEnv): Program;
}

/** @param ssh Stands for `ssh root@HOST COMMAND`. */
export async function openOperator(
  home: string,
  ssh: (host: string, command: string) => Promise<unknown>,
): Promise<Operator> {
  const server = createServer((request, response) => {
    text(request)
      .then((command) => ssh(request.url?.replace('/root@', '') ?? '', command))
      .then(
        () => response.end(),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
  });
  await listenOnLoopback(server);
  const bin = join(home, 'operator-bin');
  await mkdir(bin);
  for (const [name, command] of Object.entries({
    herald: `'${process.execPath}' '${heraldProgram()}' "$@"`,
    ssh: `curl -sS --fail-with-body --data-raw "$2" "http://127.0.0.1:${portOf(server)}/$1"`,
  })) {
    await writeFile(join(bin, name), `#!/bin/sh\nexec ${command}\n`, { mode: 0o755 });
  }
  await saveScripts(home, 'ROLLOUT', 'deploy.sh');
  const env = { PATH: `${bin}:${process.env['PATH'] ?? ''}`, XDG_CONFIG_HOME: home };
  return {
    start: (script, variables) =>
      startProgram(['sh', '-c', script], { cwd: home, env: { ...env, ...variables } }),
    [Symbol.dispose]: () => void server.close(),
  };
}
