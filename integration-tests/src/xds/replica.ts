/** A service that stock clients call, and that counts their calls. */
import { Server, ServerCredentials } from '@grpc/grpc-js';
import { parseAddress, type Address } from '@herald/core';
import { patienceMs } from '@herald/testbed';
import { askPath } from './stock-clients.ts';

export class Replica implements Disposable {
  readonly #server = new Server();
  address = '' as Address;
  calls = 0;
  #called: (() => void) | undefined;

  static async start(): Promise<Replica> {
    const replica = new Replica();
    const same = (bytes: Buffer): Buffer => bytes;
    replica.#server.register(
      askPath,
      (_call: unknown, answer: (error: null, bytes: Buffer) => void) => {
        replica.calls++;
        replica.#called?.();
        answer(null, Buffer.alloc(0));
      },
      same,
      same,
      'unary',
    );
    const port = await new Promise<number>((resolve, reject) => {
      replica.#server.bindAsync(
        '127.0.0.1:0',
        ServerCredentials.createInsecure(),
        (error, bound) => {
          if (error === null) resolve(bound);
          else reject(error);
        },
      );
    });
    replica.address = parseAddress(`127.0.0.1:${port}`);
    return replica;
  }

  /** Resolves with the next call. */
  called(): Promise<void> {
    return new Promise((resolve, reject) => {
      const late = setTimeout(() => {
        reject(new Error(`nobody called ${this.address} for ${patienceMs} ms`));
      }, patienceMs);
      this.#called = () => {
        clearTimeout(late);
        resolve();
      };
    });
  }

  [Symbol.dispose](): void {
    this.#server.forceShutdown();
  }
}
