/** The ways in which callers reach the leader. None of them repeats a call that may have run. */
import { readFile, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { Client, credentials } from '@grpc/grpc-js';
import { createClient, NotLeaderError } from '@herald/client';
import { leaderChannel } from '@herald/client/grpc';
import { startProgram, takeFreePorts, TestbedError } from '@herald/testbed';
import { Etcd3 } from 'etcd3';
import { election, payPath } from './service.ts';
import type { CopyOptions } from './service.ts';

export interface Front {
  /** Rejects if the call has failed. */
  pay(id: string): Promise<unknown>;
  close(): unknown;
}

/** @param folder A folder for the front's files. */
export type OpenFront = (copies: readonly CopyOptions[], folder: string) => Front | Promise<Front>;

const timeoutMs = 5_000;

function clientOf(copies: readonly CopyOptions[]) {
  const seeds = copies.map(({ electorPort }) => `127.0.0.1:${electorPort}`);
  return createClient({ seeds, election, keys: `${copies[0]?.keys ?? ''}/client`, timeoutMs });
}

async function paid(response: Response): Promise<void> {
  await response.text();
  if (!response.ok) throw new Error(`status ${response.status}`);
}

export const withLeader: OpenFront = (copies) => {
  const client = clientOf(copies);
  return {
    pay: (id) =>
      client.withLeader(
        async ({ address }, { headers, signal }) => {
          const response = await fetch(`http://${address}/${id}`, {
            method: 'POST',
            headers,
            signal,
          });
          NotLeaderError.throwIfRefused(response);
          await paid(response);
        },
        { lastAnswerMs: 5_000 },
      ),
    close: () => client.close(),
  };
};

export const grpcStub: OpenFront = (copies) => {
  const client = clientOf(copies);
  const { target, options } = leaderChannel(client);
  const stub = new Client(target, credentials.createInsecure(), options);
  const serialize = (text: string): Buffer => Buffer.from(text);
  return {
    pay: (id) =>
      new Promise((resolve, reject) => {
        const deadline = new Date().getTime() + timeoutMs;
        stub.makeUnaryRequest(payPath, serialize, String, id, { deadline }, (error, answer) => {
          if (error === null) resolve(answer);
          else reject(error);
        });
      }),
    close: () => {
      stub.close();
      return client.close();
    },
  };
};

/** Calls the leader that etcd3's observer names. */
export const observer: OpenFront = async (copies) => {
  const client = new Etcd3({ hosts: copies.map(({ etcd }) => etcd).slice(0, 1) });
  const observing = await client.election(election).observe();
  return {
    pay: async (id) => {
      const address = observing.leader();
      if (address === undefined) throw new Error('no leader');
      const signal = AbortSignal.timeout(timeoutMs);
      await paid(await fetch(`http://${address}/${id}`, { method: 'POST', signal }));
    },
    close: async () => {
      await observing.cancel();
      client.close();
    },
  };
};

/** @param name The name of a file in `deploy/haproxy/`. Only its addresses are changed. */
export function haproxy(name: string): OpenFront {
  return async (copies, folder) => {
    const [port] = await takeFreePorts(1);
    const shipped = new URL(`../../../deploy/haproxy/${name}`, import.meta.url);
    const text = (await readFile(shipped, 'utf8'))
      .replace('bind :8080', `bind 127.0.0.1:${port}`)
      .replaceAll(' port 9400', '')
      .replaceAll(/10\.0\.0\.(\d):8080/g, (_, n) => `127.0.0.1:${copies[Number(n) - 1]?.port}`);
    if (/10\.0\.0\.|:8080|9400/.test(text.replaceAll(/#.*/g, '')))
      throw new TestbedError('failed', `${name} has an address that the benchmark does not know`);
    const file = join(folder, name);
    await writeFile(file, text);
    const program = startProgram(['haproxy', '-db', '-f', file]);
    // Each call opens a new connection, because in TCP mode a kept connection stays with its
    // server.
    const pay = (id: string): Promise<void> =>
      new Promise((resolve, reject) => {
        if (!program.isRunning) throw new Error(`haproxy has ended: ${program.stderr}`);
        const signal = AbortSignal.timeout(timeoutMs);
        const sent = { method: 'POST', agent: false, signal };
        request(`http://127.0.0.1:${port}/${id}`, sent, (response) => {
          if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`));
          response.on('error', reject).on('end', resolve).resume();
        })
          .on('error', reject)
          .end();
      });
    return { pay, close: () => program.kill() };
  };
}
