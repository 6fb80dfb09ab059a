/** Three copies of `examples/payments`, with all that they need: keys, etcd, PostgreSQL and a bank. */
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { createClient } from '@herald/client';
import {
  foundCluster,
  eventually,
  listenOnLoopback,
  portOf,
  runHerald,
  startEtcd,
  startProgram,
  takeFreePorts,
  temporaryFolder,
  type EtcdServer,
  type Program,
} from '@herald/testbed';
import { startPooler, withPostgres } from './postgres.ts';

const example = fileURLToPath(new URL('../../../examples/payments', import.meta.url));

/** One place where the example runs. It keeps its ports over restarts. */
export class Copy {
  readonly address: string;
  readonly electorAddress: string;
  /** Every process that ran here, the current one last. */
  readonly programs: Program[] = [];
  readonly #env: NodeJS.ProcessEnv;

  constructor([port, electorPort]: readonly number[], env: NodeJS.ProcessEnv) {
    this.address = `127.0.0.1:${port}`;
    this.electorAddress = `127.0.0.1:${electorPort}`;
    this.#env = {
      ...env,
      HOST: '127.0.0.1',
      PORT: String(port),
      ELECTOR_PORT: String(electorPort),
    };
  }

  get program(): Program {
    return this.programs.at(-1)!;
  }

  /** Resolves when `/readyz` answers 200, which is when a rolling deployment continues. */
  async start(): Promise<void> {
    const options = { name: this.address, env: this.#env };
    this.programs.push(startProgram([process.execPath, join(example, 'src/main.ts')], options));
    await eventually(`${this.address} to be ready`, async (note) => {
      if (!this.program.isRunning) throw new Error(this.program.describeEnd());
      const response = await fetch(`http://${this.address}/readyz`).catch(note);
      return response?.ok;
    });
  }
}

export interface PaymentsFleet {
  readonly copies: readonly Copy[];
  readonly client: ReturnType<typeof createClient>;
  readonly database: pg.Pool;
  readonly etcd: EtcdServer;
  /** The folder that `herald certs` wrote. */
  readonly keys: string;
}

export interface FleetOptions {
  /** The folder of PostgreSQL's programs. */
  readonly postgres: string;
  /** If set, the copies share so many connections of PgBouncer, and act as the tables' owner by SET ROLE. */
  readonly poolerSize?: number | undefined;
  /** More variables for each copy. */
  readonly env?: NodeJS.ProcessEnv;
  /** The bank answers when this has resolved. */
  readonly onSent?: (id: string, database: pg.Pool) => Promise<unknown>;
}

/** Calls `use` before any copy is started, and ends everything afterwards. */
export async function withFleet(
  { env, onSent, poolerSize, postgres }: FleetOptions,
  use: (fleet: PaymentsFleet) => Promise<void>,
): Promise<void> {
  await using folder = await temporaryFolder('herald-payments');
  const keys = folder.path;
  const certs = await runHerald(['certs', '--cluster', 'payments', '--out', keys]);
  if (certs.exit !== 0) throw new Error(`herald certs failed: ${certs.stderr}`);
  await using etcd = await startEtcd();
  await foundCluster(etcd, 'payments');

  await withPostgres(postgres, async (url) => {
    const database = new pg.Pool({ connectionString: url });
    // The server may stop before the pool's connections have closed.
    database.on('error', () => undefined);
    await database.query(await readFile(join(example, 'schema.sql'), 'utf8'));
    await using pooler =
      poolerSize === undefined ? undefined : await startPooler(url, 'app', poolerSize);
    if (pooler !== undefined) {
      await database.query(`CREATE ROLE owner; CREATE ROLE app LOGIN NOINHERIT IN ROLE owner;
        ALTER ROLE app SET role = owner; GRANT ALL ON ALL TABLES IN SCHEMA public TO owner;
        GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO owner`);
    }

    const bank = createServer(({ headers }, response) => {
      Promise.resolve(onSent?.(String(headers['idempotency-key']), database)).then(
        () => response.end(),
        (error: unknown) => response.writeHead(500).end(String(error)),
      );
    });
    await listenOnLoopback(bank);

    const shared = {
      PATH: process.env['PATH'],
      BANK_URL: `http://127.0.0.1:${portOf(bank)}/`,
      DATABASE_URL: pooler?.url ?? url,
      HERALD_ETCD: etcd.endpoint,
      HERALD_KEYS: join(keys, 'elector'),
      ...env,
    };
    const ports = await takeFreePorts(6);
    const copies = [0, 2, 4].map((first) => new Copy(ports.slice(first, first + 2), shared));
    const seeds = copies.map(({ electorAddress }) => electorAddress);
    const client = createClient({ seeds, election: 'payments', keys: join(keys, 'client') });
    try {
      await use({ client, copies, database, etcd, keys });
    } finally {
      await client.close();
      await Promise.all(copies.flatMap(({ programs }) => programs).map((each) => each.kill()));
      bank.close();
      await database.end();
    }
  });
}

/** One call, which the client repeats only if it is sure that the call did not run. */
export function pay(
  { client }: PaymentsFleet,
  id: string,
  limit?: { timeoutMs: number },
): Promise<Response> {
  const headers = { 'content-type': 'application/json' };
  return client.fetch('/payments', {
    ...limit,
    method: 'POST',
    verify: true,
    headers,
    body: JSON.stringify({ id, cents: 100 }),
  });
}
