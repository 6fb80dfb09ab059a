/** The least that a hop over gRPC can cost: a grpc-js relay that copies bytes to its other links. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { promisify } from 'node:util';
import {
  Client,
  credentials,
  Metadata,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
} from '@grpc/grpc-js';
import { labNames } from '@herald/lab';
import { channelOptions } from '@herald/wire';

/** About the size of a signed record in its frame. */
export const payloadBytes = 200;

const path = '/bare/Link';
const same = (bytes: Buffer): Buffer => bytes;

export class BareRelay implements Disposable {
  readonly #server = new Server({ 'grpc.enable_channelz': 0 });
  readonly #links: Writable[] = [];
  readonly #hangUps: (() => void)[] = [];
  readonly #credentials: ReturnType<typeof credentialsIn>;
  readonly #onMessage: ((bytes: Buffer) => void) | undefined;

  /**
   * @param keys What `makeKeys` wrote, or undefined for plain text.
   * @param onMessage Called before a message is passed on.
   */
  constructor(keys: string | undefined, onMessage?: (bytes: Buffer) => void) {
    this.#credentials = credentialsIn(keys);
    this.#onMessage = onMessage;
  }

  /** Resolves with the address that other relays can dial. */
  async listen(): Promise<string> {
    const accept = (call: ServerDuplexStream<Buffer, Buffer>): void => {
      this.#add(call);
      call.sendMetadata(new Metadata());
    };
    this.#server.register(path, accept, same, same, 'bidi');
    const bind = promisify(this.#server.bindAsync.bind(this.#server));
    return `${labNames.host}:${await bind(`${labNames.host}:0`, this.#credentials.server)}`;
  }

  /** Resolves when the other relay has accepted the stream. */
  async dial(address: string): Promise<void> {
    const client = new Client(address, this.#credentials.client, channelOptions.link);
    const call = client.makeBidiStreamRequest(path, same, same);
    this.#add(call);
    this.#hangUps.push(() => {
      call.cancel();
      client.close();
    });
    await once(call, 'metadata');
  }

  send(bytes: Buffer, except?: Writable): void {
    for (const link of this.#links) if (link !== except) link.write(bytes);
  }

  [Symbol.dispose](): void {
    for (const hangUp of this.#hangUps) hangUp();
    this.#server.forceShutdown();
  }

  #add(link: Writable): void {
    this.#links.push(link);
    // A stream that breaks later shows as a message that never arrives.
    link.on('error', () => undefined);
    link.on('data', (bytes: Buffer) => {
      this.#onMessage?.(bytes);
      this.send(bytes, link);
    });
  }
}

/** Both ends use a node's certificate. */
function credentialsIn(keys: string | undefined) {
  if (keys === undefined)
    return { server: ServerCredentials.createInsecure(), client: credentials.createInsecure() };
  const read = (name: string): Buffer => readFileSync(`${keys}/node/${name}`);
  const [ca, cert, key] = [read('ca.pem'), read('cert.pem'), read('cert.key')];
  return {
    server: ServerCredentials.createSsl(ca, [{ private_key: key, cert_chain: cert }], true),
    // Herald's certificates name no hosts.
    client: credentials.createSsl(ca, key, cert, { checkServerIdentity: () => undefined }),
  };
}
