/** The ways in which callers reach the leader. None of them repeats a call that may have run. */
import { randomUUID } from 'node:crypto';
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import type { Client as HeraldClient } from '@herald/client';
import { eventually, type WaitLimits } from '@herald/testbed';
import { loadHeraldClient, loadHeraldGrpc } from '../packed.ts';
import type { RoutedCopy } from './routes/stage.ts';
import { election, payPath } from './service.ts';

export interface Front {
  /** Resolves with the answer, and rejects if the call has failed. */
  pay(id: string): Promise<string>;
  close(): unknown;
}

/** The time limit of each call. */
export const timeoutMs = 5_000;

/** Repeats a call until it succeeds. */
export async function firstCall(front: Front, name: string, limits: WaitLimits): Promise<void> {
  const answer = () => front.pay(randomUUID()).catch(() => undefined);
  await eventually(`a call through ${name} to succeed`, answer, limits);
}

export async function clientOf(copies: readonly RoutedCopy[], name: string = election) {
  const { createClient } = await loadHeraldClient();
  const seeds = copies.map(({ electorPort }) => `127.0.0.1:${electorPort}`);
  return createClient({
    seeds,
    election: name,
    keys: `${copies[0]?.keys ?? ''}/client`,
    timeoutMs,
  });
}

export async function paid(response: Response): Promise<string> {
  const answer = await response.text();
  if (!response.ok) throw new Error(`status ${response.status}`);
  return answer;
}

export function payByGrpc(stub: Client, id: string, metadata: Metadata): Promise<string> {
  const serialize = (text: string): Buffer => Buffer.from(text);
  const options = { deadline: new Date().getTime() + timeoutMs };
  return new Promise((resolve, reject) => {
    stub.makeUnaryRequest(payPath, serialize, String, id, metadata, options, (error, answer) => {
      if (error === null) resolve(answer ?? '');
      else reject(error);
    });
  });
}

/** A stub that follows the leader with the help of `client`, and closes it. */
export async function stubOf(client: HeraldClient): Promise<Front> {
  const { leaderChannel } = await loadHeraldGrpc();
  const { target, options } = leaderChannel(client);
  const stub = new Client(target, credentials.createInsecure(), options);
  return {
    pay: (id) => payByGrpc(stub, id, new Metadata()),
    close: () => {
      stub.close();
      return client.close();
    },
  };
}
