/**
 * A fake member with a valid certificate. It greets like a member, and then pushes any record that the test gives it.
 */
import {
  parseAddress,
  parseClusterName,
  parseNodeId,
  protocolVersions,
  timestamp,
} from '@herald/core';
import type { Frame, Role, SealedRecord } from '@herald/core';
import { eventually, patienceMs } from '@herald/testbed';
import { channelOptions, GossipClient } from '@herald/wire';
import type { IncomingFrame, TlsKeeper } from '@herald/wire';

const now = (): number => timestamp(performance.now());

export class Liar implements Disposable {
  /** All frames that it has received. */
  readonly frames: IncomingFrame[] = [];
  readonly #client: GossipClient;
  readonly #stream;
  #ended: string | undefined;

  private constructor(address: string, tls: TlsKeeper) {
    const channel = tls.memberChannel(() => undefined);
    this.#client = new GossipClient(address, channel, channelOptions.link);
    this.#stream = this.#client.link();
    this.#stream.on('data', (frame: IncomingFrame) => this.frames.push(frame));
    this.#stream.on('error', (error: Error) => (this.#ended = error.message));
  }

  /** Resolves when the member has accepted its greeting. */
  static async at(address: string, name: string, tls: TlsKeeper): Promise<Liar> {
    const liar = new Liar(address, tls);
    const { cluster, role } = tls.identity;
    const self = { nodeId: parseNodeId(name), generation: 1, address: parseAddress('127.0.0.1:1') };
    liar.#send({
      kind: 'hello',
      cluster: parseClusterName(cluster),
      probe: false,
      sentAtMs: now(),
      protocolMin: protocolVersions.min,
      protocolMax: protocolVersions.max,
      member: { ...self, role: role as Role },
    });
    await eventually(
      `${name} to be welcome`,
      () => liar.frames.some(({ kind }) => kind === 'welcome'),
      { timeoutMs: patienceMs },
    );
    return liar;
  }

  push(sealed: SealedRecord): void {
    this.#send({ kind: 'push', mode: 'eager', sealed, ageMs: 0, hops: 0, sentAtMs: now() });
  }

  /** Waits for the first record of that election that the member pushes to it. */
  async pushed(election: string): Promise<SealedRecord> {
    return eventually(
      'a record that is pushed',
      () =>
        this.frames.flatMap((frame) =>
          frame.kind === 'push' && frame.sealed.record.election === election ? [frame.sealed] : [],
        )[0],
      { timeoutMs: patienceMs },
    );
  }

  /** Resolves with the reason why its link was ended. Frames are read in order, so all earlier ones have been read. */
  async ended(): Promise<string> {
    return eventually('the end of its link', () => this.#ended, { timeoutMs: patienceMs });
  }

  #send(frame: Frame): void {
    this.#stream.write(frame);
  }

  [Symbol.dispose](): void {
    this.#stream.cancel();
    this.#client.close();
  }
}
