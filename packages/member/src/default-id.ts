/** Default node ids, for members that have no configured id. */
import { hostname } from 'node:os';
import { isMainThread, threadId } from 'node:worker_threads';
import { limits, parseNodeId, type NodeId } from '@herald/core';

/**
 * The id of a member without a configured one: host name and port, so that it stays the same after a restart.
 */
export function defaultNodeId(portOrProcess?: number | string): NodeId {
  const suffix = portOrProcess === undefined ? '' : `-${portOrProcess}`;
  const host = hostname()
    .replace(/[^A-Za-z0-9._-]/g, '-')
    .replace(/^[^A-Za-z0-9]+/, '')
    .slice(0, limits.nameBytesMax - suffix.length);
  return parseNodeId(`${host === '' ? 'member' : host}${suffix}`);
}

/**
 * The default id of an elector that listens on port 0. It contains the process id and thread id instead of the port.
 *
 * @param ordinal counts the electors of this thread that listen on port 0
 */
export function processNodeId(ordinal = 1): NodeId {
  const thread = isMainThread ? '' : `.${threadId}`;
  return defaultNodeId(`${process.pid}${thread}${ordinal > 1 ? `-${ordinal}` : ''}`);
}
