/** Checks etcd over HTTP, where each member serves its health, its version and its metrics. */
import { once } from 'node:events';
import { request as requestHttp } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { text } from 'node:stream/consumers';
import { describeError } from '@herald/program';
import { slowLookUpAdvice, socketLookup, whyNoAddress } from '@herald/wire/look-up-host';
import { checkMembersNamed } from './etcd-members.ts';
import type { EtcdMember, MemberView } from './etcd-members.ts';
import { isStatusForRootOnly, judgeVersion } from './etcd-versions.ts';
import { finding, skipped } from './finding.ts';
import type { Finding } from './finding.ts';

export interface EtcdTls {
  readonly ca?: string | undefined;
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

/** The state that one member of etcd reports. */
export interface EtcdFacts {
  readonly isHealthy: boolean;
  /** Why the member is unhealthy. Empty if it gives no reason. */
  readonly reason: string;
  readonly version: string;
  readonly clusterId: string;
  /** Alarms that are raised, such as `NOSPACE`. */
  readonly alarms: readonly string[];
  readonly sizeBytes: number;
  /** Undefined if the member's metrics do not include the quota. */
  readonly quotaBytes: number | undefined;
  /** The number of revisions, if the member's metrics show that it has never compacted. */
  readonly uncompacted?: number | undefined;
}

/**
 * etcd is reported as almost full once it uses this share of its quota. A full etcd refuses writes,
 * so no elector can join an election.
 */
const fullAt = 0.8;

/** With a few kB for each, this many revisions are some per cent of the default quota. */
const manyRevisions = 10_000;

type EtcdCheck = (facts: EtcdFacts) => readonly [found: string, remedy: string] | undefined;

const judges: readonly EtcdCheck[] = [
  ({ alarms }) =>
    alarms.includes('NOSPACE')
      ? [
          'is full and refuses all writes (alarm NOSPACE)',
          'compact it, "etcdctl defrag", then "etcdctl alarm disarm"; raise --quota-backend-bytes if it fills again',
        ]
      : undefined,
  ({ alarms }) =>
    alarms.includes('CORRUPT')
      ? [
          'found its data corrupt (alarm CORRUPT)',
          "replace this member, or restore a backup: see etcd's guide to disaster recovery",
        ]
      : undefined,
  ({ alarms, isHealthy, reason }) =>
    isHealthy || alarms.length > 0
      ? undefined
      : [
          `is not healthy${reason === '' ? '' : `: ${reason}`}`,
          'check that most of its members run and reach each other: "etcdctl endpoint status --cluster"',
        ],
  ({ version }) => judgeVersion(version),
  ({ alarms, quotaBytes, sizeBytes }) =>
    quotaBytes === undefined || alarms.length > 0 || sizeBytes < quotaBytes * fullAt
      ? undefined
      : [
          `is almost full: ${megabytes(sizeBytes)} of ${megabytes(quotaBytes)}`,
          'turn on --auto-compaction-retention and run "etcdctl defrag", or raise --quota-backend-bytes',
        ],
];

export function judgeEtcd(url: string, facts: EtcdFacts): Finding[] {
  const problems = judges.flatMap((judge) => {
    const problem = judge(facts);
    return problem === undefined ? [] : finding('etcd', url, ...problem);
  });
  const notes = noteOnCompaction(url, facts.uncompacted);
  if (problems.length > 0) return [...problems, ...notes];
  const { quotaBytes, sizeBytes, version } = facts;
  const quota = quotaBytes === undefined ? '' : ` of ${megabytes(quotaBytes)}`;
  return [
    finding('etcd', url, `healthy, version ${version}, ${megabytes(sizeBytes)}${quota} in use`),
    ...notes,
  ];
}

/** Not a problem, because the first compaction may still be ahead. */
function noteOnCompaction(url: string, revisions = 0): Finding[] {
  if (revisions < manyRevisions) return [];
  const text =
    `note: it has never compacted its ${revisions} revisions. Unless it runs with ` +
    '--auto-compaction-retention, it fills up, and then nobody leads';
  return [finding('etcd', url, text)];
}

/** All members are asked at the same time. */
export async function checkEtcd(
  urls: readonly string[],
  tls: EtcdTls,
  signal: AbortSignal,
): Promise<Finding[]> {
  const clusters = new Set<string>();
  const views = new Map<string, MemberView>();
  const findings = await Promise.all(
    urls.map(async (url) => {
      try {
        const facts = await readFacts(url, tls, signal);
        clusters.add(facts.clusterId);
        views.set(url, facts);
        return judgeEtcd(url, facts);
      } catch (error) {
        if (!signal.aborted) return explain(url, error);
        const cause = whyNoAddress(new URL(url).hostname);
        if (cause !== undefined) return [finding('etcd', url, cause, slowLookUpAdvice)];
        const remedy = 'check whether it hangs, or a firewall drops packets to it';
        return [finding('etcd', url, 'did not answer in time', remedy)];
      }
    }),
  );
  if (clusters.size < 2) return [...findings.flat(), ...checkMembersNamed(urls, views)];
  const found = `belong to ${clusters.size} different clusters`;
  const remedy = 'name only members of one: electors that ask different etcds elect two leaders';
  return [...findings.flat(), finding('etcd', urls.join(', '), found, remedy)];
}

/** Checks the etcd at the default address. If none answers there, the check is skipped instead of failed. */
export async function checkLocalEtcd(url: string, signal: AbortSignal): Promise<Finding[]> {
  try {
    return judgeEtcd(url, await readFacts(url, {}, signal));
  } catch (error) {
    if (error instanceof UserWanted) return explain(url, error);
    return [skipped('etcd', `none answers at ${url}; name yours with --etcd`)];
  }
}

/** Translates the connection errors of Node and OpenSSL into a cause and a remedy. */
const silences: readonly (readonly [RegExp, found: string, remedy: string])[] = [
  [
    /alert (?:bad certificate|certificate required|handshake failure)/,
    'requires a client certificate, but none was given or accepted',
    'give --etcd-cert and --etcd-key, or with --keys the folder of an elector',
  ],
  [
    /self-signed|unable to (?:get|verify)/,
    'its certificate is not signed by an authority that we trust',
    'give that authority with --etcd-ca, or with --keys the folder of an elector',
  ],
  [
    /does not match certificate's altnames/,
    'its certificate is for another name',
    'write the URL with a name that the certificate has, or issue one for this name',
  ],
  [
    /wrong version number|packet length too long/,
    'does not speak TLS',
    'write http:// in place of https://',
  ],
  [
    /socket hang up|ECONNRESET/,
    'ended the connection, as an etcd with TLS does',
    'write https:// in place of http://',
  ],
  [
    /SyntaxError/,
    'answers, but not as the client port of etcd does',
    'use the port of its --listen-client-urls (2379 by default), or check the proxy in front of it',
  ],
  [/ECONNREFUSED/, 'connection refused', 'start it, or correct the URL'],
  [/ENOTFOUND|EAI_AGAIN/, 'its host is unknown', 'correct the name, or repair DNS on this machine'],
];

/**
 * With authentication on, recent releases report their state only to a user who has logged in. `herald doctor` takes no
 * password.
 */
class UserWanted extends Error {
  /** Every release reports its version without authentication. */
  readonly version: string;
  /** The metrics need no authentication either. */
  readonly uncompacted: number | undefined;

  constructor(message: string | undefined, version: string, uncompacted: number | undefined) {
    super(message);
    this.version = version;
    this.uncompacted = uncompacted;
  }
}

function judgeWithoutStatus(url: string, { message, uncompacted, version }: UserWanted): Finding[] {
  const problem = judgeVersion(version);
  const noHint =
    `${url} has version ${version}, which refuses Status to all users but root, so a restore under the same flags ` +
    'can go unnoticed. Always raise the lineage after a restore: see "Restore a backup" in docs/ETCD.md';
  return [
    skipped('etcd', `${url} answers, but reports its status only to signed-in users: ${message}`),
    ...(isStatusForRootOnly(version) ? [skipped('etcd', noHint)] : []),
    ...(problem === undefined ? [] : [finding('etcd', url, ...problem)]),
    ...noteOnCompaction(url, uncompacted),
  ];
}

function explain(url: string, error: unknown): Finding[] {
  if (error instanceof UserWanted) return judgeWithoutStatus(url, error);
  const text = describeError(error);
  const [, found, remedy] = silences.find(([pattern]) => pattern.test(text)) ?? [];
  return [finding('etcd', url, found ?? text, remedy ?? 'check its log')];
}

interface StatusInJson {
  /** Set if etcd answers with an error. */
  readonly message?: string;
  readonly header?: { readonly cluster_id: string; readonly member_id: string };
  readonly version: string;
  readonly dbSize?: string;
  readonly errors?: readonly string[];
}

async function readFacts(
  url: string,
  tls: EtcdTls,
  signal: AbortSignal,
): Promise<EtcdFacts & MemberView> {
  const ask = (path: string, body?: object): Promise<string> =>
    askHttp(url, path, tls, signal, body);
  const [health, status, metrics, memberList] = await Promise.all([
    ask('/health'),
    ask('/v3/maintenance/status', {}),
    ask('/metrics'),
    ask('/v3/cluster/member/list', {}),
  ]);
  const { health: isHealthy, reason = '' } = JSON.parse(health) as {
    health: string;
    reason?: string;
  };
  const {
    dbSize = '0',
    errors = [],
    header,
    message,
    version,
  } = JSON.parse(status) as StatusInJson;
  const metric = (name: string): number | undefined => {
    const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(metrics)?.[1];
    return value === undefined ? undefined : Number(value);
  };
  const hasCompacted = (metric('etcd_debugging_mvcc_compact_revision') ?? 1) > 0;
  const uncompacted = hasCompacted ? undefined : metric('etcd_debugging_mvcc_current_revision');
  if (header === undefined) {
    const { etcdserver } = JSON.parse(await ask('/version')) as { etcdserver: string };
    throw new UserWanted(message, etcdserver, uncompacted);
  }
  const { members = [] } = JSON.parse(memberList) as { members?: readonly EtcdMember[] };
  return {
    isHealthy: isHealthy === 'true',
    reason,
    version,
    clusterId: header.cluster_id,
    memberId: header.member_id,
    members,
    alarms: ['NOSPACE', 'CORRUPT'].filter((alarm) => `${errors.join()} ${reason}`.includes(alarm)),
    sizeBytes: Number(dbSize),
    quotaBytes: metric('etcd_server_quota_backend_bytes'),
    uncompacted,
  };
}

/** Returns the body for any HTTP status, because an etcd without a quorum reports that with 503. */
async function askHttp(
  url: string,
  path: string,
  tls: EtcdTls,
  signal: AbortSignal,
  body?: object,
): Promise<string> {
  const request = url.startsWith('https:') ? requestHttps : requestHttp;
  const method = body === undefined ? 'GET' : 'POST';
  const asked = request(new URL(path, url), {
    ...tls,
    method,
    signal,
    agent: false,
    lookup: socketLookup(),
  });
  asked.end(body === undefined ? undefined : JSON.stringify(body));
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  return await text(response);
}

function megabytes(bytes: number): string {
  return bytes < 1_048_576 ? 'less than 1 MB' : `${Math.round(bytes / 1_048_576)} MB`;
}
