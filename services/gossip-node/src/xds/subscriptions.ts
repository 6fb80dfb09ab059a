/**
 * The subscriptions of one xDS client, and the answers that it was sent. In this variant of the protocol (state of the
 * world) a request names all resources of a kind, and also acknowledges the last answer.
 */
import type { DiscoveryRequest, DiscoveryResponse, Endpoint, ResourceKind } from '@herald/wire';

interface Subscription {
  readonly names: ReadonlySet<string>;
  nonce: string;
}

export class Subscriptions {
  readonly #byKind = new Map<ResourceKind, Subscription>();
  #answers = 0;

  names(kind: ResourceKind): ReadonlySet<string> {
    return this.#byKind.get(kind)?.names ?? new Set();
  }

  /** Returns whether the subscription has changed, so that it has to be answered. */
  update(
    wanted: ResourceKind,
    { names, nonce }: Pick<DiscoveryRequest, 'names' | 'nonce'>,
  ): boolean {
    const before = this.#byKind.get(wanted);
    // Ignore a request that the client sent before it received our last answer. The client will
    // send another request to acknowledge that answer.
    if (before !== undefined && before.nonce !== nonce) return false;
    const now = new Set(names);
    this.#byKind.set(wanted, { names: now, nonce });
    return before === undefined || now.symmetricDifference(before.names).size > 0;
  }

  /**
   * The answer with all resources of a kind, or undefined while none of them is known. Every
   * requested name gets an xDS listener and cluster, because a client would wait 15 s for a missing
   * resource.
   */
  answer(
    kind: ResourceKind,
    endpointOf: (name: string) => Endpoint | undefined,
  ): DiscoveryResponse | undefined {
    const subscription = this.#byKind.get(kind);
    if (subscription === undefined) return undefined;
    const resources = [...subscription.names].flatMap((name) => {
      if (kind !== 'endpoints') return [{ name }];
      const endpoint = endpointOf(name);
      return endpoint === undefined ? [] : [{ name, endpoint }];
    });
    if (resources.length === 0 && subscription.names.size > 0) return undefined;
    subscription.nonce = String(++this.#answers);
    return { kind, nonce: subscription.nonce, resources };
  }
}
