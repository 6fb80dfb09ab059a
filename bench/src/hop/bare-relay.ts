/** The least that a hop over gRPC can cost: a grpc-js relay that copies bytes, and does nothing else. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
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

const path = '/bare/Link';
const same = (bytes: Buffer): Buffer => bytes;

/** Uses TLS with a node's certificate at both ends. */
export class BareRelay implements Disposable {
  readonly #server = new Server({ 'grpc.enable_channelz': 0 });
  readonly #children: ServerDuplexStream<Buffer, Buffer>[] = [];
  readonly #tls: Readonly<Record<'ca' | 'cert' | 'key', Buffer>>;
  #leaveParent: (() => void) | undefined;

  /** @param keys What `makeKeys` wrote. */
  constructor(keys: string) {
    const read = (name: string): Buffer => readFileSync(`${keys}/node/${name}`);
    this.#tls = { ca: read('ca.pem'), cert: read('cert.pem'), key: read('cert.key') };
  }

  /** Resolves with the address at which children can follow this relay. */
  async listen(): Promise<string> {
    const { ca, cert, key } = this.#tls;
    const accept = (call: ServerDuplexStream<Buffer, Buffer>): void => {
      this.#children.push(call);
      call.sendMetadata(new Metadata());
    };
    this.#server.register(path, accept, same, same, 'bidi');
    const own = ServerCredentials.createSsl(ca, [{ private_key: key, cert_chain: cert }], true);
    const bind = promisify(this.#server.bindAsync.bind(this.#server));
    return `${labNames.host}:${await bind(`${labNames.host}:0`, own)}`;
  }

  /** Resolves when the parent has accepted the stream. */
  async follow(parent: string, receive: (bytes: Buffer) => void): Promise<void> {
    const { ca, cert, key } = this.#tls;
    // Herald's certificates name no hosts.
    const own = credentials.createSsl(ca, key, cert, { checkServerIdentity: () => undefined });
    const client = new Client(parent, own, channelOptions.link);
    const call = client.makeBidiStreamRequest(path, same, same).on('data', receive);
    // A stream that breaks later shows as a message that never arrives.
    call.on('error', () => undefined);
    this.#leaveParent = () => {
      call.cancel();
      client.close();
    };
    await once(call, 'metadata');
  }

  readonly send = (bytes: Buffer): void => {
    for (const child of this.#children) child.write(bytes);
  };

  [Symbol.dispose](): void {
    this.#leaveParent?.();
    this.#server.forceShutdown();
  }
}
