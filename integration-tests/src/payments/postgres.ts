/** A real, empty PostgreSQL on a free port, which leaves nothing behind. */
import { randomUUID } from 'node:crypto';
import { appendFileSync, chownSync, existsSync, readdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import {
  eventually,
  runProgram,
  startProgram,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';

export const postgresAdvice =
  'install it (apt-get install postgresql, or brew install postgresql), or set POSTGRES_PROGRAMS to the folder of initdb';

/** Debian keeps the server's programs off the PATH, in a folder for each version. */
const debianFolder = '/usr/lib/postgresql';
const nobody = 65_534;
// PostgreSQL and PgBouncer refuse to run as root.
const isRoot = process.getuid?.() === 0;
const asUser = isRoot
  ? ['setpriv', `--reuid=${nobody}`, `--regid=${nobody}`, '--clear-groups']
  : [];

/** The folder of the server's programs; undefined if it is not installed. */
export function findPostgres(): string | undefined {
  const { PATH = '', POSTGRES_PROGRAMS: named } = process.env;
  const versions = existsSync(debianFolder) ? readdirSync(debianFolder) : [];
  const usual = [
    ...versions.map((each) => join(debianFolder, each, 'bin')),
    ...PATH.split(delimiter),
  ];
  return (named === undefined ? usual : [named]).find((each) => existsSync(join(each, 'initdb')));
}

/** Calls `use` with the URL of a database, and removes the server afterwards. */
export async function withPostgres(
  programs: string,
  use: (url: string) => Promise<void>,
  host = '127.0.0.1',
): Promise<void> {
  await using folder = await temporaryFolder('herald-postgres');
  const cwd = folder.path;
  if (isRoot) chownSync(cwd, nobody, nobody);
  const command = (name: string, ...words: string[]): string[] => [
    ...asUser,
    join(programs, name),
    ...words,
  ];

  // Only connections from other addresses than loopback are asked for it.
  const password = randomUUID();
  writeFileSync(join(cwd, 'password'), password);
  const initdb = command(
    'initdb',
    '-D',
    'data',
    '-U',
    'payments',
    '--auth=trust',
    '--pwfile=password',
    '--no-sync',
    '--no-locale',
  );
  const created = await runProgram(initdb, { cwd });
  if (created.exit !== 0) throw new Error(`initdb failed: ${created.stderr}`);
  appendFileSync(join(cwd, 'data/pg_hba.conf'), 'host all all all scram-sha-256\n');

  const [port] = await takeFreePorts(1);
  const flags = ['-D', 'data', '-h', host, '-p', String(port), '-k', '', '-F'];
  const server = startProgram(command('postgres', ...flags), { cwd, name: 'postgres' });
  try {
    await eventually('PostgreSQL to start', () => {
      if (!server.isRunning) throw new Error(server.describeEnd());
      return server.stderr.includes('ready to accept connections');
    });
    await use(`postgres://payments:${password}@${host}:${port}/postgres`);
  } finally {
    await server.stop({ signal: 'SIGQUIT' });
  }
}

/** Debian's place for it, which is not on every user's PATH. */
export const pgBouncer = '/usr/sbin/pgbouncer';

/** Starts PgBouncer in transaction mode before the database at `url`, with `size` connections for `user`. */
export async function startPooler(url: string, user: string, size: number) {
  await using stack = new AsyncDisposableStack();
  const { path: cwd } = stack.use(await temporaryFolder('herald-pooler'));
  if (isRoot) chownSync(cwd, nobody, nobody);
  const [port] = await takeFreePorts(1);
  writeFileSync(join(cwd, 'users'), `"${user}" ""`);
  const settings = `[databases]
postgres = host=127.0.0.1 port=${new URL(url).port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
auth_type = trust
auth_file = users
pool_mode = transaction
default_pool_size = ${size}
`;
  writeFileSync(join(cwd, 'pool.ini'), settings);
  const pooler = startProgram([...asUser, pgBouncer, 'pool.ini'], { cwd, name: 'pgbouncer' });
  stack.use(pooler);
  await eventually('PgBouncer to start', () => {
    if (!pooler.isRunning) throw new Error(pooler.describeEnd());
    return pooler.stderr.includes('process up');
  });
  return Object.assign(stack.move(), { url: `postgres://${user}@127.0.0.1:${port}/postgres` });
}
