/**
 * What a user needs to let an ordinary stub follow the leader: a target and options for its channel.
 * Registers the scheme with grpc-js, never by being imported. Decides nothing else.
 */
import { experimental, InterceptingCall } from '@grpc/grpc-js';
import type { ClientOptions as GrpcClientOptions, Interceptor } from '@grpc/grpc-js';
import { optionCheck } from '@herald/wire';
import { parseDelays, parseSeeds, parseYesNo } from '../client-options.ts';
import type { Election } from '../election.ts';
import { withOpenKeys } from '../grpc/grpc-security.ts';
import {
  LeaderBalancer,
  LeaderPolicyConfig,
  loadBalancingConfig,
  policyName,
} from './leader-balancer.ts';
import { resolverClass, settingsKey } from './resolver.ts';
import type { Registration, ResolverSettings } from './resolver.ts';
import { givenElection, sharedElection } from './sources.ts';
import type { ElectionSource, SharedClientOptions } from './sources.ts';
import { StubCall } from './stub-call.ts';
import type { StubCallSettings } from './stub-call.ts';
import { heraldScheme, heraldTarget, parseTarget } from './target.ts';
import { checkNames } from '../option-names.ts';

export interface HeraldResolverOptions {
  /** `host:port` of nodes to ask, for targets that name none: `herald:///payments`. */
  readonly nodes?: readonly string[];
  /** For the clients that are made for targets, one for all channels of the same target. */
  readonly client?: SharedClientOptions;
}

export interface LeaderChannelOptions {
  /**
   * Calls a leader whose record has expired, instead of failing with UNAVAILABLE: for services that
   * refuse by themselves when they do not lead. Default: false.
   */
  readonly allowExpired?: boolean;
  /**
   * Calls that begin while nobody leads, or the leader cannot be reached, wait until their deadline,
   * as if each had asked for gRPC's wait-for-ready. Default: false: they fail with UNAVAILABLE.
   */
  readonly waitForReady?: boolean;
  /** The service config to use, e.g. with a `retryPolicy`; its load balancing is Herald's. */
  readonly serviceConfig?: Readonly<Record<string, unknown>>;
}

/** Options for the constructor of a stub; more can be added by spreading them. */
export interface LeaderStubOptions extends GrpcClientOptions {
  readonly interceptors: Interceptor[];
}

/** The first and the third argument of a stub's constructor. */
export interface LeaderChannel {
  /** First argument of the stub's constructor. */
  readonly target: string;
  /** Options for the stub's constructor. */
  readonly options: LeaderStubOptions;
}

const checkResolverNames = optionCheck<HeraldResolverOptions>('registerHeraldResolver', {
  nodes: true,
  client: true,
});
const checkChannelNames = optionCheck<LeaderChannelOptions>('leaderChannel', {
  allowExpired: true,
  waitForReady: true,
  serviceConfig: true,
});

/**
 * How soon a channel dials a leader again that did not accept. grpc-js would wait 1 s, then up to 120 s; a server that
 * restarts as leader must not be waited for longer than its election took. A newer epoch at the same address ends the
 * wait at once.
 */
const redialMs = { first: 100, longest: 2_000 } as const;

let registration: Registration = { nodes: [], clientOptions: {} };

/**
 * Makes `herald:` targets known to grpc-js, in this process. Called again, it replaces the nodes and
 * options for the channels that are made afterwards. A channel made from a bare target follows the
 * leader; to follow refusals as well it needs `leaderChannelOptions`.
 *
 * @throws HeraldClientError `INVALID_ARGUMENT` when a node is no `host:port`, an option out of range, or nodes are given
 *   without `client.tls` and `client.trustedKeys` (or `client.insecure`).
 */
export function registerHeraldResolver(options: HeraldResolverOptions = {}): void {
  const given = checkResolverNames(options);
  const nodes = given.nodes ?? [];
  // Errors belong here: the clients themselves are made later, in the middle of a call.
  const client = checkNames.client(given.client ?? {});
  parseDelays(client);
  const isAsked = nodes.length > 0 || client.keys !== undefined;
  registration = {
    nodes: nodes.length === 0 ? [] : parseSeeds(nodes, 'nodes'),
    clientOptions: isAsked && client.transport === undefined ? withOpenKeys(client) : client,
  };
  register();
}

/**
 * All that a stub needs to follow the leader of an election, that of a client or another one (`client.election`):
 * `const { target, options } = leaderChannel(client)`, and then `new TicketsClient(target, credentials, options)`.
 * Close the stub before the client.
 */
export function leaderChannel(
  election: Election,
  options: LeaderChannelOptions = {},
): LeaderChannel {
  const target = heraldTarget(election.electionName);
  return { target, options: leaderChannelOptions(election, options) };
}

/**
 * Options for a stub whose target is `herald:///ELECTION`, with the client that follows that election; or
 * for a stub whose target names its nodes, with that target. Interceptors that are given to a single
 * call replace those of the stub, this one included.
 *
 * @throws HeraldClientError `INVALID_ARGUMENT` when the target is malformed or has no nodes, or when it was not said to
 *   `registerHeraldResolver` how its nodes are asked: `client.tls` and `client.trustedKeys`, or `client.insecure`.
 */
export function leaderChannelOptions(
  source: Election | string,
  options: LeaderChannelOptions = {},
): LeaderStubOptions {
  register();
  const given = checkChannelNames(options);
  const { serviceConfig } = given;
  const allowExpired = parseYesNo(given.allowExpired, 'allowExpired');
  const waitForReady = parseYesNo(given.waitForReady, 'waitForReady');
  const followed = typeof source === 'string' ? sourceOf(source) : givenElection(source);
  const settings: ResolverSettings = { source: followed, allowExpired };
  return {
    'grpc.service_config': JSON.stringify({ ...serviceConfig, loadBalancingConfig }),
    'grpc.initial_reconnect_backoff_ms': redialMs.first,
    'grpc.max_reconnect_backoff_ms': redialMs.longest,
    // A proxy of the environment would be dialled instead of the leader: grpc-js replaces the target.
    'grpc.enable_http_proxy': 0,
    [settingsKey]: settings,
    interceptors: [stubInterceptor({ source: followed, allowExpired, waitForReady })],
  };
}

function stubInterceptor(settings: StubCallSettings): Interceptor {
  return (options, nextCall) => new InterceptingCall(new StubCall(options, nextCall, settings));
}

function sourceOf(text: string): ElectionSource {
  const target = parseTarget(text);
  const nodes = target.nodes.length > 0 ? target.nodes : registration.nodes;
  return sharedElection({ ...target, nodes }, registration.clientOptions);
}

let isRegistered = false;

function register(): void {
  if (isRegistered) return;
  isRegistered = true;
  experimental.registerLoadBalancerType(policyName, LeaderBalancer, LeaderPolicyConfig);
  experimental.registerResolver(
    heraldScheme,
    resolverClass(() => registration),
  );
}
