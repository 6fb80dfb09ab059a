/** The scene in which a client asks a node that has missed a change of leader, and is redirected. */
import { HeraldClientError } from '@herald/client';
import {
  counted,
  parseAddress,
  parseClusterName,
  parseElectionName,
  parseNodeId,
} from '@herald/core';
import { eventually } from '@herald/testbed';
import type { Lab, Limits } from '../lab.ts';
import { startLaggingNode, type LaggingNode } from '../lagging-node.ts';
import { labNames } from '../names.ts';
import { readKeys } from '../security.ts';
import { formatMs, type Terminal } from '../terminal.ts';
import type { PromiseCheck } from './report.ts';

/** The scene has a node of its own, which leaves the cluster at the end. */
export async function showRedirect(
  lab: Lab,
  terminal: Terminal,
  limits: Limits & { readonly signal: AbortSignal },
): Promise<PromiseCheck> {
  await using node = await joinLab(lab);
  const heldEpoch = (): bigint | undefined =>
    node.member.leader(parseElectionName(labNames.election))?.sealed.record.version.epoch;
  await eventually(
    `${node.nodeId} to know the leader`,
    () => heldEpoch() === (lab.electors.leaderships.current()?.epoch ?? 0n),
    limits,
  );
  node.dropUpdates();
  const former = await lab.stepDown();
  const { epoch, leaderId } = await lab.awaitChange(former.epoch, limits);
  terminal.row('new leader', `${leaderId}, epoch ${epoch}`);
  terminal.row(node.nodeId, `has missed the update, and still holds epoch ${String(heldEpoch())}`);

  terminal.row('a client calls', `getLeader({ minEpoch: ${epoch}n })`);
  await using client = lab.createClient({ seeds: [node.address] });
  const result = await client
    .getLeader({ minEpoch: epoch, ...limits })
    .catch((error: unknown) => HeraldClientError.from(error));
  limits.signal.throwIfAborted();
  const names = new Map<string, string>([
    ...[node, ...lab.nodes.live].map(({ address, nodeId }) => [address, nodeId] as const),
    ...lab.electors.all.map(({ address, id }) => [address, id] as const),
  ]);
  for (const { durationMs, endpoint, outcome } of result.attempts) {
    const member = names.get(endpoint) ?? endpoint;
    terminal.row('who leads?', `${member}: ${outcome}, after ${formatMs(durationMs)}`);
  }
  const hasFailed = result instanceof HeraldClientError;
  const seen = hasFailed
    ? `${result.code}: ${result.message}`
    : `${result.leaderId} leads, epoch ${result.epoch}, after ${counted(result.redirects, 'redirect')}`;
  terminal.row('answer', seen);
  return { promise: 'clients catch up', held: !hasFailed && result.epoch >= epoch, seen };
}

function joinLab(lab: Lab): Promise<LaggingNode> {
  const keys = readKeys(lab.keys, 'node');
  return startLaggingNode({
    cluster: parseClusterName(labNames.cluster),
    nodeId: parseNodeId('slow-node'),
    listen: { host: labNames.host, port: 0 },
    seeds: lab.electors.all.map(({ address }) => parseAddress(address)),
    ...(keys && { tls: keys.tls, trust: keys.trustedKeys }),
  });
}
