/**
 * Builds and parses `herald:` targets: `herald:///payments`, or `herald://10.0.0.1:7400,10.0.0.2:7400/payments` with
 * the nodes to ask.
 */
import type { Address, ElectionName } from '@herald/core';
import { parseElection, parseSeeds } from '../options/client-options.ts';
import { invalid } from '../errors.ts';

/** The scheme that `registerHeraldResolver` makes known to grpc-js. */
export const heraldScheme = 'herald';

export interface HeraldTarget {
  readonly election: ElectionName;
  /** The nodes that the target names. If it names none, the registered nodes or the given client are used. */
  readonly nodes: readonly Address[];
}

/** The shape of grpc-js's `GrpcUri`. */
interface ParsedUri {
  readonly authority?: string | undefined;
  readonly path: string;
}

/**
 * Builds the target for the leader of `election`.
 *
 * @param nodes `host:port` of some nodes. They are needed unless a client or `registerHeraldResolver` provides them.
 * @throws HeraldClientError `INVALID_ARGUMENT`
 */
export function heraldTarget(election: string, nodes: readonly string[] = []): string {
  const authority = nodes.length === 0 ? '' : parseSeeds(nodes, 'nodes').join(',');
  return `${heraldScheme}://${authority}/${parseElection(election)}`;
}

/** @throws HeraldClientError `INVALID_ARGUMENT` */
export function parseTarget(text: string): HeraldTarget {
  const parts = /^herald:(?:\/\/([^/]*)\/)?(.+)$/.exec(text);
  if (parts?.[2] === undefined) {
    const example = heraldTarget('payments');
    throw invalid('target', `must look like ${example}, got ${JSON.stringify(text)}`);
  }
  return fromUri({ authority: parts[1], path: parts[2] });
}

/** @throws HeraldClientError `INVALID_ARGUMENT` */
export function fromUri({ authority = '', path }: ParsedUri): HeraldTarget {
  const nodes = authority === '' ? [] : parseSeeds(authority.split(','));
  return { election: parseElection(path), nodes };
}
