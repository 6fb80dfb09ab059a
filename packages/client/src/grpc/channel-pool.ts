/**
 * Keeps channels open, so that a request costs one round trip. If there are too many, it closes the least recently used
 * one that has no open request. A channel whose credentials were replaced gets no new requests, and is closed when its
 * last request ends.
 */
import type { ChannelCredentials, Client } from '@grpc/grpc-js';
import type { Address } from '@herald/core';
import { HeraldClientError } from '../errors.ts';
import { clientLimits } from '../base/tuning.ts';

interface Channel<Stub> {
  readonly stub: Stub;
  readonly credentials: ChannelCredentials;
  inUse: number;
  /** The channel is closed when its last request ends. */
  isRetired: boolean;
}

export class ChannelPool<Stub extends Client> {
  readonly #credentials: () => ChannelCredentials;
  readonly #open: (address: Address, credentials: ChannelCredentials) => Stub;
  /** Least recently used first. */
  readonly #channels = new Map<Address, Channel<Stub>>();
  #isClosed = false;

  /** @param credentials Returns the current credentials, as a new object after each replacement. */
  constructor(
    credentials: () => ChannelCredentials,
    open: (address: Address, credentials: ChannelCredentials) => Stub,
  ) {
    this.#credentials = credentials;
    this.#open = open;
  }

  /** Lends the channel to `address`. The caller must call `giveBack` exactly once. */
  borrow(address: Address): { readonly stub: Stub; readonly giveBack: () => void } {
    if (this.#isClosed) throw new HeraldClientError('CLOSED', 'the transport was disposed');
    const channel = this.#present(address);
    this.#channels.delete(address);
    this.#channels.set(address, channel);
    channel.inUse++;
    channel.isRetired = false;
    this.#shrink();
    const giveBack = (): void => {
      channel.inUse--;
      if (channel.isRetired) this.#retire(address, channel);
    };
    return { stub: channel.stub, giveBack };
  }

  /**
   * Closes the channels to all other addresses, each as soon as it has no open request. A channel
   * that is borrowed again before then stays open.
   */
  keepOnly(addresses: readonly Address[]): void {
    for (const [address, channel] of this.#channels) {
      if (!addresses.includes(address)) this.#retire(address, channel);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const { stub } of this.#channels.values()) stub.close();
    this.#channels.clear();
  }

  #present(address: Address): Channel<Stub> {
    const credentials = this.#credentials();
    const known = this.#channels.get(address);
    if (known?.credentials === credentials) return known;
    if (known !== undefined) this.#retire(address, known);
    const stub = this.#open(address, credentials);
    return { stub, credentials, inUse: 0, isRetired: false };
  }

  #retire(address: Address, channel: Channel<Stub>): void {
    channel.isRetired = true;
    if (channel.inUse > 0) return;
    channel.stub.close();
    if (this.#channels.get(address) === channel) this.#channels.delete(address);
  }

  #shrink(): void {
    for (const [address, { inUse, stub }] of this.#channels) {
      if (this.#channels.size <= clientLimits.channelsMax) return;
      if (inUse > 0) continue;
      this.#channels.delete(address);
      stub.close();
    }
  }
}
