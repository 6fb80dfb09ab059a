import { hostname } from 'node:os';
import { isMainThread, threadId } from 'node:worker_threads';
import { limits, parseNodeId } from '@herald/core';
import type { NodeId } from '@herald/core';

/**
 * The id of a member without a configured one: host name and port, so that it stays the same after a restart.
 * Port 0 does not tell members apart, so the process and its thread take the port's place.
 *
 * @param ordinal counts the members of this thread that listen on port 0
 */
export function defaultNodeId(port?: number, ordinal = 1): NodeId {
  const thread = isMainThread ? '' : `.${threadId}`;
  const place = port === 0 ? `${process.pid}${thread}${ordinal > 1 ? `-${ordinal}` : ''}` : port;
  const suffix = place === undefined ? '' : `-${place}`;
  const host = hostname()
    .replace(/[^A-Za-z0-9._-]/g, '-')
    .replace(/^[^A-Za-z0-9]+/, '')
    .slice(0, limits.nameBytesMax - suffix.length);
  return parseNodeId(`${host === '' ? 'member' : host}${suffix}`);
}
