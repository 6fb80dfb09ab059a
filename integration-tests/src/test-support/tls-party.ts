/** Parties of a cluster with certificates, in the test's own process: keepers, members, callers. */
import { credentials, type ChannelCredentials } from '@grpc/grpc-js';
import type { CertificateAuthority, CertificateRequest } from '@herald/certs';
import {
  parseClusterName,
  parseElectionName,
  parseNodeId,
  type LeaderRecord,
  type Role,
} from '@herald/core';
import {
  createMember,
  nodeServiceHandlers,
  type Member,
  type MemberLogger,
  type MemberOptions,
} from '@herald/member';
import {
  addElectorService,
  addNodeService,
  channelOptions,
  ElectorClient,
  NodeClient,
  TlsKeeper,
  type ElectorHandlers,
  type LeaderAnswer,
  type PeerRole,
  type TlsMaterial,
} from '@herald/wire';

export const tlsCluster = parseClusterName('tls-tests');

export function uriOf(role: PeerRole, name?: string, cluster: string = tlsCluster): string {
  return `herald://${cluster}/${role}${name === undefined ? '' : `/${name}`}`;
}

export async function materialOf(
  authority: CertificateAuthority,
  request: CertificateRequest | string,
): Promise<TlsMaterial> {
  const wanted = typeof request === 'string' ? { uris: [request] } : request;
  return { ca: authority.ca, ...(await authority.issue(wanted)) };
}

export async function keeperOf(
  authority: CertificateAuthority,
  role: PeerRole,
  name?: string,
): Promise<TlsKeeper> {
  return new TlsKeeper(await materialOf(authority, uriOf(role, name)));
}

/** A logger that keeps its lines for tests to read. */
export class KeptLog implements MemberLogger {
  readonly lines: string[] = [];
  readonly debug = (): void => undefined;
  readonly info = (): void => undefined;
  readonly warn = (fields: object, message: string): void => {
    this.lines.push(`${message} ${JSON.stringify(fields)}`);
  };
  readonly error = this.warn;
}

/** A quick member on loopback that answers questions, and lets itself be asked to step down. */
export function startMember(
  nodeId: string,
  role: Role,
  tls: TlsKeeper | undefined,
  options: Partial<MemberOptions> = {},
): Promise<Member> {
  return createMember({
    cluster: tlsCluster,
    nodeId: parseNodeId(nodeId),
    role,
    tls,
    seeds: [],
    listen: { host: '127.0.0.1', port: 0 },
    tuning: { roundMs: 100, redialMsMax: 200, isolationMs: 200 },
    addServices: (server, member) => {
      addNodeService(server, nodeServiceHandlers(member));
      addElectorService(server, neverLeading(nodeId));
    },
    ...options,
  });
}

/** A record for such a member to publish. It needs no renewal during a test. */
export function leaderRecord(election: string, electorId: string): LeaderRecord {
  const id = parseNodeId(electorId);
  return {
    kind: 'leader',
    election: parseElectionName(election),
    version: { lineage: 0, epoch: 1n, sequence: 1n, renewal: 0 },
    issuer: id,
    validityMs: 300_000,
    leader: { id, address: '127.0.0.1:80', metadata: {} },
  };
}

/** An elector's service that answers every caller that passes the checks of certificate and role. */
function neverLeading(name: string): Partial<ElectorHandlers> {
  const electorId = parseNodeId(name);
  const best: LeaderAnswer = {
    status: 'unknown',
    carried: undefined,
    validForMs: 0,
    behind: false,
    ask: [],
    nodeId: electorId,
    sentAtMs: 0,
  };
  return {
    confirm: (_call, callback) => {
      callback(null, { leading: false, leadingForMs: 0, best, retryAfterMs: 0, electorId });
    },
    status: (_call, callback) => {
      callback(null, { electorId, elections: [] });
    },
    pledge: (_call, callback) => {
      callback(null, { pledged: false });
    },
    stepDown: (_call, callback) => {
      callback(null, { steppedDown: false, epoch: 0n });
    },
  };
}

/** Channel credentials that do not verify the server, for callers that a test expects to be refused. */
export function unchecked(material: TlsMaterial, own = true): ChannelCredentials {
  const [key, cert] = own ? [Buffer.from(material.key), Buffer.from(material.cert)] : [null, null];
  return credentials.createSsl(Buffer.from(material.ca), key, cert, {
    checkServerIdentity: () => undefined,
  });
}

/** Sends one request, and returns `ok` or the code and the details of the error. */
export function ask(
  address: string,
  channel: ChannelCredentials,
  method: 'listMembers' | 'stepDown' | 'status' | 'confirm' | 'pledge' = 'listMembers',
): Promise<string> {
  const options = { ...channelOptions.query, 'grpc.use_local_subchannel_pool': 1 };
  const node = new NodeClient(address, channel, options);
  const elector = new ElectorClient(address, channel, options);
  return new Promise((resolve) => {
    const done = (error: { readonly message: string } | null): void => {
      node.close();
      elector.close();
      resolve(error === null ? 'ok' : error.message);
    };
    const election = parseElectionName('payments');
    if (method === 'listMembers') node.listMembers({}, done);
    else if (method === 'status') elector.status({ election: undefined }, done);
    else if (method === 'confirm') elector.confirm({ election, version: undefined }, done);
    else if (method === 'pledge') elector.pledge({ leaseId: 1n, backer: '1', forMs: 0 }, done);
    else elector.stepDown({ election, reason: 'test' }, done);
  });
}
