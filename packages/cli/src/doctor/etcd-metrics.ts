/**
 * Reads the few facts that etcd has only in its metrics. Electors do not need the metrics, and etcd
 * may serve them on another port, so no failure here says anything about etcd's health.
 */
import { once } from 'node:events';
import { get as getHttp, type IncomingMessage } from 'node:http';
import { get as getHttps, type RequestOptions } from 'node:https';
import { text } from 'node:stream/consumers';
import { socketLookup } from '@herald/wire/look-up-host';

/** A field is undefined if the metrics lack it, or cannot be read. */
export interface EtcdMetrics {
  /** Some releases tell their version to a user who is not root only here. */
  readonly version: string | undefined;
  readonly quotaBytes: number | undefined;
  /** The number of revisions, if the member has never compacted. */
  readonly uncompacted: number | undefined;
}

/** @throws the error of the connection, unless an HTTP server answers */
export async function downloadMetrics(url: string, options: RequestOptions): Promise<string> {
  const get = url.startsWith('https:') ? getHttps : getHttp;
  const asked = get(new URL('/metrics', url), { ...options, agent: false, lookup: socketLookup() });
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  return await text(response);
}

export function readMetrics(page: string): EtcdMetrics {
  const metric = (name: string): number | undefined => {
    const value = new RegExp(`^${name} (\\S+)$`, 'm').exec(page)?.[1];
    return value === undefined ? undefined : Number(value);
  };
  const quotaBytes = metric('etcd_server_quota_backend_bytes');
  // Without a quota, these are the metrics of another program, such as a proxy.
  if (!quotaBytes) return { version: undefined, quotaBytes: undefined, uncompacted: undefined };
  const hasCompacted = (metric('etcd_debugging_mvcc_compact_revision') ?? 1) > 0;
  return {
    version: /^etcd_server_version\{server_version="([^"]+)"/m.exec(page)?.[1],
    quotaBytes,
    uncompacted: hasCompacted ? undefined : metric('etcd_debugging_mvcc_current_revision'),
  };
}
