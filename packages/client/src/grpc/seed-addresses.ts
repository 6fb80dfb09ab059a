/** The addresses that a seed's name stands for, which the client dials if the first one leads to a member that is cut off. */
import type { ChannelOptions } from '@grpc/grpc-js';
import { joinAddress, limits, splitAddress, type Address } from '@herald/core';
import { dropOldest } from '@herald/wire';
import { countMachines, lookUpHost } from '@herald/wire/look-up-host';

export class SeedAddresses {
  readonly #seeds = new Map<Address, Address>();

  /** None if the name stands for one machine. */
  async behind(seed: Address): Promise<readonly Address[]> {
    const { host: name, port } = splitAddress(seed);
    const hosts = await lookUpHost(name).catch(() => []);
    if (countMachines(hosts) < 2) return [];
    const addresses = hosts.map((host) => joinAddress({ host, port }) as Address);
    for (const address of addresses) {
      this.#seeds.set(address, seed);
      dropOldest(this.#seeds, limits.membersMax);
    }
    return addresses;
  }

  /** Requests still carry the seed's name, because a balancer may route by it, and lead to another cluster without it. */
  optionsFor(address: Address): ChannelOptions {
    const seed = this.#seeds.get(address);
    return seed === undefined ? {} : { 'grpc.default_authority': seed };
  }
}
