/**
 * The load-balancing policy `herald_leader`, which sends all calls to the leader's address. grpc-js's pick_first keeps
 * using the old connection until the new one is ready, and for ever if there is no new address. But a former leader
 * must get no call that began after its replacement was known. So this policy releases the old connection at once.
 * Calls in progress may finish on it, and new calls wait for the new connection. While there is no leader, they wait
 * (`leader-wait.ts`), or fail with the resolver's reason.
 *
 *   nobody ──address──► following ──other address──► following
 *      ▲                    │
 *      └──────error─────────┘
 */
import { connectivityState, experimental, type ChannelOptions } from '@grpc/grpc-js';
import {
  concernsCertificates,
  connectionFailureOf,
  emptyConfigOf,
  omitAddressAsName,
  withOwnedSockets,
} from '@herald/wire';
import { withProbes } from './connection-probe.ts';
import { HeldCalls } from './leader-wait.ts';

type GrpcEndpoint = experimental.Endpoint;
type Helper = experimental.ChannelControlHelper;
type StatusOr<T> = experimental.StatusOr<T>;
type Subchannel = ReturnType<Helper['createSubchannel']>;

export const policyName = 'herald_leader';

export const loadBalancingConfig = [{ [policyName]: {} }];

export const versionAttribute = `${experimental.SUBCHANNEL_ARGS_EXCLUDE_KEY_PREFIX}.herald_version`;

/** The key of the resolver attribute that says which calls wait for a leader: `all`, `limited` or `none`. */
export const waitAttribute = `${experimental.SUBCHANNEL_ARGS_EXCLUDE_KEY_PREFIX}.herald_wait`;

export const LeaderPolicyConfig = emptyConfigOf(policyName);

interface ChildPolicy {
  readonly key: string;
  readonly leaf: experimental.LeafLoadBalancer;
  version: unknown;
  /** Set as soon as the child policy (`leaf`) has created its connection. */
  subchannel: Subchannel | undefined;
}

export class LeaderBalancer implements experimental.LoadBalancer {
  readonly #helper: Helper;
  readonly #heldCalls: HeldCalls;
  #childPolicy: ChildPolicy | undefined;

  constructor(helper: Helper) {
    this.#helper = withOwnedSockets(helper);
    this.#heldCalls = new HeldCalls(this.#helper);
  }

  updateAddressList(
    endpoints: StatusOr<GrpcEndpoint[]>,
    config: experimental.TypedLoadBalancingConfig,
    options: ChannelOptions,
    resolutionNote: string,
  ): boolean {
    if (!(config instanceof LeaderPolicyConfig)) return false;
    const endpoint = endpoints.ok ? endpoints.value[0] : undefined;
    if (endpoint !== undefined) {
      this.#follow(endpoint, options, resolutionNote);
      return true;
    }
    const error = endpoints.ok ? { details: `no address: ${resolutionNote}` } : endpoints.error;
    this.#disconnect();
    if (options[waitAttribute] === 'all') {
      const queuing = new experimental.QueuePicker(this);
      this.#heldCalls.publish(connectivityState.CONNECTING, queuing, null, true);
      return true;
    }
    const failing = new experimental.UnavailablePicker(error);
    const holds = options[waitAttribute] !== 'none';
    this.#heldCalls.publish(connectivityState.TRANSIENT_FAILURE, failing, error.details, holds);
    return true;
  }

  exitIdle(): void {
    this.#childPolicy?.leaf.exitIdle();
  }

  resetBackoff(): void {
    this.#childPolicy?.subchannel?.getRealSubchannel().resetBackoff();
  }

  destroy(): void {
    this.#disconnect();
  }

  getTypeName(): string {
    return policyName;
  }

  #follow(endpoint: GrpcEndpoint, options: ChannelOptions, resolutionNote: string): void {
    const key = experimental.endpointToString(endpoint);
    const version: unknown = options[versionAttribute];
    const current = this.#childPolicy;
    if (current?.key === key) {
      // The same address was elected again, perhaps after a restart, so it is dialled without waiting for the back-off.
      if (current.version !== version) {
        this.resetBackoff();
        this.#heldCalls.endPushbacks();
      }
      current.version = version;
      return;
    }
    this.#disconnect();
    const childPolicy: ChildPolicy = {
      key,
      version,
      leaf: new experimental.LeafLoadBalancer(
        endpoint,
        this.#helperOf(() => childPolicy),
        options,
        resolutionNote,
      ),
      subchannel: undefined,
    };
    this.#childPolicy = childPolicy;
    childPolicy.leaf.startConnecting();
  }

  /** Creates the `ChannelControlHelper` of a child policy. It drops state updates once the child has been replaced. */
  #helperOf(owner: () => ChildPolicy): Helper {
    const helper = this.#helper;
    return experimental.createChildChannelControlHelper(helper, {
      createSubchannel: (address, options) => {
        const subchannel = helper.createSubchannel(address, options);
        omitAddressAsName(subchannel.getRealSubchannel()['secureConnector']);
        owner().subchannel = subchannel;
        return subchannel;
      },
      updateState: (state, picker, errorMessage) => {
        if (this.#childPolicy !== owner()) return;
        const failure = connectionFailureOf(errorMessage);
        // Waiting does not mend a certificate. A connection that only ended may be one of a server that shuts down.
        const isFinal = concernsCertificates(failure) && failure !== 'ended';
        this.#heldCalls.publish(state, withProbes(picker), errorMessage, !isFinal);
      },
    });
  }

  #disconnect(): void {
    this.#heldCalls.stop();
    const previousPolicy = this.#childPolicy;
    this.#childPolicy = undefined;
    previousPolicy?.leaf.destroy();
  }
}
