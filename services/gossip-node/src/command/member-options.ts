/**
 * Options that electors and nodes have in common, because both are members. If cluster or id are not given, they come
 * from the certificate.
 */
import type { Warn } from '@herald/base';
import {
  limits,
  parseAddress,
  parseClusterName,
  parseNodeId,
  takeDestination,
  type Address,
  type ClusterName,
  type NodeId,
} from '@herald/core';
import { defaultNodeId } from '@herald/member';
import {
  advertisedAddress,
  defineOptions,
  keysOption,
  listenAddress,
  listOf,
  parsedBy,
  takeAdvertised,
  type Advertised,
  tlsOptions,
  trustedKeysOption,
  wholeNumber,
  type ListenAddress,
  type OptionProblem,
  type ParsedOptions,
} from '@herald/program';
import type { PeerIdentity } from '@herald/wire';

const defaultCluster = parseClusterName('default');

export const commonOptionsHeading = 'Common options';
const { insecure, ...tlsFiles } = tlsOptions;

export const memberOptions = defineOptions({
  keys: { ...keysOption, group: commonOptionsHeading },
  insecure: { ...insecure, group: commonOptionsHeading },
  join: {
    flag: '--join <host:port>',
    env: 'HERALD_JOIN',
    repeatable: true,
    schema: listOf(parsedBy((text) => parseAddress(text))),
    description:
      'Member to join. You can list any member, even this one, or a host name that resolves to several',
    group: commonOptionsHeading,
  },
  advertise: {
    flag: '--advertise <host:port>',
    env: 'HERALD_ADVERTISE',
    schema: advertisedAddress(),
    optional: true,
    description:
      'Address at which other members and clients reach this member. The port is optional, and the host ' +
      '"own-address" means this machine\'s only address; default: --listen. If that is a wildcard and etcd ' +
      'or a seed is remote, Herald uses the service\'s host, or "own-address" if that host is not local',
    group: commonOptionsHeading,
  },
  id: {
    flag: '--id <name>',
    env: 'HERALD_ID',
    schema: parsedBy(parseNodeId),
    optional: true,
    description:
      'Name of this member, unique in the cluster; default: the name in its certificate, or else its host ' +
      'name and port',
    group: 'Member',
  },
  cluster: {
    flag: '--cluster <name>',
    env: 'HERALD_CLUSTER',
    schema: parsedBy(parseClusterName),
    optional: true,
    description: `Name of the cluster; default: the one in this member's certificate, or else "${defaultCluster}"`,
    group: 'Member',
  },
  listen: {
    flag: '--listen <host:port>',
    env: 'HERALD_LISTEN',
    schema: listenAddress(),
    optional: true,
    description:
      'Address to serve gRPC on, for members and clients; default: port 7400 for an elector and 7410 for a ' +
      'node, on all interfaces, or on 127.0.0.1 with --insecure. If the default port is in use, "herald ' +
      'run" takes the next free one',
    group: 'Network',
  },
  httpListen: {
    flag: '--http-listen <host:port>',
    env: 'HERALD_HTTP_LISTEN',
    schema: listenAddress(),
    optional: true,
    description:
      'Address to serve /v1, /readyz and /metrics on, without encryption or access control; default: off',
    group: 'Network',
  },
  dnsListen: {
    flag: '--dns-listen <host:port>',
    env: 'HERALD_DNS_LISTEN',
    schema: listenAddress(),
    optional: true,
    description:
      'Address to serve DNS on, over UDP and TCP. ELECTION.CLUSTER.herald resolves to the leader; default: off',
    group: 'Network',
  },
  connectionsPerAddressMax: {
    flag: '--connections-per-address-max <count>',
    env: 'HERALD_CONNECTIONS_PER_ADDRESS_MAX',
    schema: wholeNumber({ min: 1, max: limits.connectionsMax }),
    default: String(limits.connectionsPerAddressMax),
    description:
      'Maximum number of connections from one IP address. Raise it if a large fleet is behind one NAT router',
    group: 'Network',
  },
  trustedKeys: trustedKeysOption,
  ...tlsFiles,
});

type MemberProcessOptions = ParsedOptions<typeof memberOptions>;

/**
 * Where a member listens. With `--insecure` the default is loopback, because plain text is for trials on one machine.
 */
export function listenOf(
  { insecure, listen }: Pick<MemberProcessOptions, 'insecure' | 'listen'>,
  defaultPort: number,
): ListenAddress {
  return listen ?? { host: insecure ? '127.0.0.1' : '::', port: defaultPort };
}

/** Checks all rules between these options, except those about addresses. */
export function checkMemberOptions(
  options: MemberProcessOptions,
  defaultPort: number,
): readonly OptionProblem[] {
  const { httpListen, id, insecure } = options;
  const listen = listenOf(options, defaultPort);
  const problems: OptionProblem[] = [];
  if (listen.port !== 0 && listen.port === httpListen?.port) {
    const message = `must differ from the port of --listen, got ${listen.port}`;
    problems.push({ field: '--http-listen', message });
  }
  if (id === undefined && listen.port === 0 && insecure) {
    const message = 'is required with port 0, since a member keeps its name through a restart';
    problems.push({ field: '--id', message });
  }
  return problems;
}

/**
 * The addresses that a member dials, and the one at which others reach it.
 *
 * @throws InvalidValueError
 */
export function takeMemberAddresses(
  options: Pick<MemberProcessOptions, 'advertise' | 'insecure' | 'join' | 'listen'>,
  defaultPort: number,
  warn: Warn = () => undefined,
): Advertised & { readonly join: readonly Address[] } {
  const { insecure } = options;
  // A connection to a wildcard address always reaches this machine.
  const join = options.join.map((each) => takeDestination(each, '--join', { isLocal: true, warn }));
  const network = { insecure, listen: listenOf(options, defaultPort), others: join };
  return { join, ...takeAdvertised(options.advertise, '--advertise', network, warn) };
}

/** Cluster and id of a member: from the options, else from its certificate, else the defaults. */
export function identityOf(
  { cluster, id }: Pick<MemberProcessOptions, 'cluster' | 'id'>,
  certificate: PeerIdentity | undefined,
  port: number,
): { readonly cluster: ClusterName; readonly id: NodeId } {
  return {
    cluster: cluster ?? certificate?.cluster ?? defaultCluster,
    id: id ?? certificate?.name ?? defaultNodeId(port),
  };
}
