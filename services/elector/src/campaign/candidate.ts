/**
 * A candidate's key in etcd, `PREFIX/CLUSTER/ELECTION/LEASE`, and its value. As in etcd's own election recipe
 * (`concurrency.Election`, `etcdctl elect`), each candidate has one key under the election's name, named after its lease. So
 * candidates that are not Herald's can take part, and clusters never meet.
 *
 * Herald's values are JSON that people can read. Other candidates propose any text, and lead all the same.
 */
import { assert, limits, parseAddress, parseElectionName, parseNodeId } from '@herald/core';
import type { Address, ClusterName, ElectionName, Leader, NodeId } from '@herald/core';
import { encodeRecord, printableText, WireError } from '@herald/wire';
import { defaults, electorLimits } from '../config.ts';
import { isText } from '../etcd/bytes.ts';
import { formatLeaseId } from '../etcd/etcd.ts';
import type { KeyHead } from '../etcd/etcd.ts';
import { readFields, textIn, textsIn, wholeNumberIn } from '../stored-json.ts';

/** Prefix of all clusters: no slash at either end, nothing that a terminal could stumble over. */
const prefixPattern = /^[A-Za-z0-9._-]+(?:\/[A-Za-z0-9._-]+)*$/;
const prefixLengthMax = 256;

/** @throws Error whose message completes "prefix: …" */
export function parsePrefix(text: string): string {
  if (text.length <= prefixLengthMax && prefixPattern.test(text)) return text;
  throw new Error(
    `must be 1 to ${prefixLengthMax} letters, digits, ".", "_" and "-", in parts separated by "/"`,
  );
}

/** What all keys of the cluster lie under. */
export function formatClusterPath(prefix: string, cluster: ClusterName): string {
  assert(prefixPattern.test(prefix), 'the prefix was parsed');
  return `${prefix}/${cluster}`;
}

/** What all keys of the election start with. Without its last slash `etcdctl elect` takes it. */
export function candidatesPrefix(clusterPath: string, election: ElectionName): string {
  return `${clusterPath}/${election}/`;
}

/** Of the keys under an election's prefix, those directly below it. Deeper ones belong to other users. */
export function directlyBelow(prefix: string, keys: readonly KeyHead[]): readonly KeyHead[] {
  return keys.filter(({ key }) => !key.includes('/', prefix.length));
}

/** The key of the candidate that holds the lease. */
export function candidateKey(clusterPath: string, election: ElectionName, leaseId: bigint): string {
  return `${candidatesPrefix(clusterPath, election)}${formatLeaseId(leaseId)}`;
}

/** How a candidate of ours presents itself. */
export interface Profile {
  readonly id: NodeId;
  /** Where the service it campaigns for is reached. */
  readonly address: string;
  /** Where its elector answers. */
  readonly electorAddress: Address;
  /** False: it answers nowhere, and its elector's address is a stand-in for those that expect one. Default: true. */
  readonly isMember?: boolean;
  readonly metadata: Readonly<Record<string, string>>;
  readonly ttlSeconds: number;
  /** A leader hands over to a candidate with a higher one. */
  readonly priority: number;
}

/** A candidate as its key shows it. */
export interface Proposal {
  readonly kind: 'herald' | 'foreign';
  readonly leader: Leader;
  /** How long its lease lives without a renewal; undefined if the candidate is not Herald's. */
  readonly ttlSeconds: number | undefined;
  readonly priority: number;
  /** Whether its build obeys an operator's orders for a job (`jobs/orders.ts`). */
  readonly takesOrders: boolean;
  /** Other members accept it. It writes this only after it has stood behind a stranger (`strangers.ts`). */
  readonly isAccepted?: true;
}

/** Raised when a field changes its meaning; fields may be added without. */
const valueFormat = 1;

export function formatProposal(profile: Profile, isAccepted = false): string {
  const { id, address, electorAddress, isMember, metadata, ttlSeconds, priority } = profile;
  const fields = {
    herald: valueFormat,
    id,
    address,
    electorAddress,
    isMember,
    metadata,
    ttlSeconds,
    priority,
  };
  const value = JSON.stringify({ ...fields, takesOrders: true, ...(isAccepted && { isAccepted }) });
  // A profile that only just fits stays valid, and counts as that of an earlier build.
  const fits = Buffer.byteLength(value) <= electorLimits.candidateValueBytesMax;
  return fits ? value : JSON.stringify(fields);
}

/**
 * Refuses a profile that others could not read or records could not carry.
 *
 * @throws WireError
 */
export function checkProfile(profile: Profile): void {
  const bytes = Buffer.byteLength(formatProposal(profile));
  if (bytes > electorLimits.candidateValueBytesMax) {
    throw new WireError(
      'LIMIT_EXCEEDED',
      undefined,
      `address and metadata must fit ${electorLimits.candidateValueBytesMax} bytes together with the ` +
        `id and the elector's address, got ${bytes}`,
    );
  }
  checkSpreadable(toLeader(profile));
}

/** Reads any value; never throws. */
export function readProposal(value: string, leaseId: bigint): Proposal {
  return readOurs(value) ?? readForeign(value, leaseId);
}

export function toLeader(profile: Omit<Profile, 'priority' | 'ttlSeconds'>): Leader {
  const { id, address, electorAddress, isMember = true, metadata } = profile;
  return { id, address, metadata, ...(isMember && { electorAddress }) };
}

function readOurs(value: string): Proposal | undefined {
  if (Buffer.byteLength(value) > electorLimits.candidateValueBytesMax) return undefined;
  try {
    const fields = readFields(value);
    const { herald, isMember = true, priority = defaults.priority, ttlSeconds } = fields;
    if (herald !== valueFormat || typeof isMember !== 'boolean' || !isTtl(ttlSeconds)) {
      return undefined;
    }
    const leader = toLeader({
      id: parseNodeId(textIn(fields['id'])),
      address: textIn(fields['address']),
      electorAddress: parseAddress(textIn(fields['electorAddress'])),
      isMember,
      metadata: textsIn(fields['metadata']),
    });
    checkSpreadable(leader);
    return {
      kind: 'herald',
      leader,
      ttlSeconds,
      priority: wholeNumberIn(priority, 0, electorLimits.priorityMax),
      takesOrders: fields['takesOrders'] === true,
      ...(fields['isAccepted'] === true && { isAccepted: true }),
    };
  } catch {
    // Whatever is wrong with it, it is a candidate all the same, and not one of ours.
    return undefined;
  }
}

function isTtl(value: unknown): value is number {
  const { ttlSecondsMax, ttlSecondsMin } = electorLimits;
  return typeof value === 'number' && value >= ttlSecondsMin && value <= ttlSecondsMax;
}

/** The one place that knows what a record can carry is its codec. */
function checkSpreadable(leader: Leader): void {
  encodeRecord({
    kind: 'leader',
    election: parseElectionName('any'),
    version: { lineage: 0, epoch: 1n, sequence: 1n, renewal: 0 },
    leader,
    validityMs: 0,
    issuer: leader.id,
  });
}

function readForeign(value: string, leaseId: bigint): Proposal {
  const isAddress = isText(value) && printableText(value, limits.addressBytesMax) === value;
  return {
    kind: 'foreign',
    leader: {
      id: parseNodeId(`etcd-${formatLeaseId(leaseId)}`),
      address: isAddress ? value : '',
      metadata: {},
    },
    ttlSeconds: undefined,
    priority: defaults.priority,
    takesOrders: false,
  };
}
