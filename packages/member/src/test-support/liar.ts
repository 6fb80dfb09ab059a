/** A fake member. It sends a valid `hello` frame, and then any frames that the test gives it. */
import { credentials } from '@grpc/grpc-js';
import {
  parseAddress,
  parseClusterName,
  parseNodeId,
  protocolVersions,
  timestamp,
  type PushFrame,
  type Role,
  type SealedRecord,
} from '@herald/core';
import { eventually } from '@herald/testbed';
import {
  channelOptions,
  GossipClient,
  type ReceivedMessage,
  type SentMessage,
  type TlsKeeper,
} from '@herald/wire';
import { testCluster } from './members.ts';

const now = (): number => timestamp(performance.now());

export function pushOf(sealed: SealedRecord): PushFrame {
  return { kind: 'push', mode: 'eager', sealed, ageMs: 0, hops: 0, sentAtMs: now() };
}

export class Liar implements Disposable {
  /** All messages received so far. */
  readonly frames: ReceivedMessage[] = [];
  /** The error message that ended the link. Once it is set, all earlier frames have been read. */
  ended: string | undefined;
  readonly #client: GossipClient;
  readonly #stream;

  /**
   * @param tls The certificate to present. Without it, the fake uses plain text and poses as an elector of the test
   *   cluster.
   */
  constructor(address: string, name = 'liar', tls?: TlsKeeper) {
    const channel = tls?.memberChannel(() => undefined) ?? credentials.createInsecure();
    this.#client = new GossipClient(address, channel, channelOptions.link);
    this.#stream = this.#client.link();
    this.#stream.on('data', (frame: ReceivedMessage) => this.frames.push(frame));
    this.#stream.on('error', (error: Error) => (this.ended = error.message));
    const { cluster = testCluster, role = 'elector' } = tls?.identity ?? {};
    const self = { nodeId: parseNodeId(name), generation: 1, address: parseAddress('127.0.0.1:1') };
    this.say({
      kind: 'hello',
      cluster: parseClusterName(cluster),
      member: { ...self, role: role as Role },
      protocolMin: protocolVersions.min,
      protocolMax: protocolVersions.max,
      probe: false,
      sentAtMs: now(),
    });
  }

  /** Resolves when the real member has replied with a `welcome` frame. */
  async welcomed(): Promise<void> {
    await eventually('a welcome', () => this.frames.some(({ kind }) => kind === 'welcome'));
  }

  say(message: SentMessage): void {
    this.#stream.write(message);
  }

  push(sealed: SealedRecord): void {
    this.say(pushOf(sealed));
  }

  [Symbol.dispose](): void {
    this.#stream.cancel();
    this.#client.close();
  }
}
