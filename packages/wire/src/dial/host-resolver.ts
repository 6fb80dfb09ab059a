/**
 * Gives a gRPC channel the addresses from `lookUpHost`. The resolver of grpc-js starts a look-up of its own for each
 * channel, and discards the answer if the channel was closed meanwhile. This one has the same retry
 * intervals and error message.
 *
 * The target still has the name, so TLS checks the name, and not an address.
 */
import { isIP } from 'node:net';
import { experimental, Metadata, status, type ChannelOptions } from '@grpc/grpc-js';
import { lookUpHost, type FindAddresses } from './look-up-host.ts';

/** The channel option for a `FindAddresses` that takes the place of `lookUpHost`. */
export const findAddressesOption = 'herald.find_addresses';

const scheme = 'shared-dns';
/** The default of grpc-js. */
const betweenLookUpsMs = 30_000;

/** Changes a `dialTarget` that has a host name, so that its channel uses this resolver. */
export function withSharedLookUps(target: string): string {
  const address = /^dns:(.*)/.exec(target)?.[1] ?? '';
  const { host = '', port } = experimental.splitHostPort(address) ?? {};
  // With this variable, the user has told grpc-js to bypass the system's resolver.
  const isBypassed = process.env['GRPC_NODE_USE_ALTERNATIVE_RESOLVER'] === 'true';
  if (port === undefined || isIP(host) !== 0 || isBypassed) return target;
  // Registered for each channel, because another copy of Herald may share this grpc-js.
  experimental.registerResolver(scheme, HostResolver);
  return `${scheme}:${address}`;
}

class HostResolver implements experimental.Resolver {
  readonly #address: string;
  readonly #listener: experimental.ResolverListener;
  readonly #find: FindAddresses;
  readonly #pauseMs: number;
  readonly #backoff: experimental.BackoffTimeout;
  /** Identifies the newest look-up. Answers to any other are ignored. */
  #turn = 0;
  #state: 'idle' | 'looking' | 'pausing' | 'due' = 'idle';
  #pause: NodeJS.Timeout | undefined;

  constructor(
    { path }: experimental.GrpcUri,
    listener: experimental.ResolverListener,
    options: ChannelOptions,
  ) {
    this.#address = path;
    this.#listener = listener;
    this.#find = (options[findAddressesOption] as FindAddresses | undefined) ?? lookUpHost;
    this.#pauseMs = options['grpc.dns_min_time_between_resolutions_ms'] ?? betweenLookUpsMs;
    this.#backoff = new experimental.BackoffTimeout(this.#endPause, {
      initialDelay: options['grpc.initial_reconnect_backoff_ms'] ?? 1_000,
      maxDelay: options['grpc.max_reconnect_backoff_ms'] ?? betweenLookUpsMs,
    });
    this.#backoff.unref();
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    if (this.#state === 'idle') this.#lookUp();
    else if (this.#state === 'pausing') this.#state = 'due';
  }

  destroy(): void {
    this.#turn++;
    this.#state = 'idle';
    clearTimeout(this.#pause);
    this.#backoff.stop();
    this.#backoff.reset();
  }

  #lookUp(): void {
    const { host = '', port = 0 } = experimental.splitHostPort(this.#address) ?? {};
    const turn = ++this.#turn;
    this.#state = 'looking';
    const report = (addresses: readonly string[]): void => {
      if (turn !== this.#turn) return;
      const value = addresses.map((address) => ({ addresses: [{ host: address, port }] }));
      this.#listener({ ok: true, value }, {}, null, '');
    };
    this.#find(host, report).then(
      (addresses) => {
        if (turn !== this.#turn) return;
        this.#state = 'pausing';
        this.#backoff.reset();
        this.#pause = setTimeout(this.#endPause, this.#pauseMs).unref();
        report(addresses);
      },
      () => {
        if (turn !== this.#turn) return;
        this.#state = 'pausing';
        this.#backoff.runOnce();
        const details = `Name resolution failed for target dns:${this.#address}`;
        const error = { code: status.UNAVAILABLE, details, metadata: new Metadata() };
        this.#listener({ ok: false, error }, {}, null, '');
      },
    );
  }

  readonly #endPause = (): void => {
    if (this.#state === 'due') this.#lookUp();
    else this.#state = 'idle';
  };
}
