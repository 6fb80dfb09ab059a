/**
 * A watch of etcd that ends. etcd3's watcher reconnects on its own, drops an update that arrives with `canceled`,
 * and hides how long it was away. This one throws at the first error, cancellation or compaction, and its
 * caller reads again and watches from there.
 */
import { on } from 'node:events';
import type { EventEmitter } from 'node:events';
import type { IWatchResponse } from 'etcd3';
import { ElectorError } from '../errors.ts';
import type { EtcdSession } from './session.ts';

/** A key was put or deleted. Its value has to be read. */
export interface KeyChange {
  readonly key: string;
  readonly revision: bigint;
  readonly isDeleted: boolean;
}

/**
 * Changes of keys under the prefixes from `startRevision` on, until `signal` aborts (then it returns). All prefixes share a
 * stream: etcd takes 250 of them on a connection with TLS.
 *
 * @throws ElectorError `WATCH_ENDED`, `ETCD_UNREACHABLE`, `ETCD_TIMEOUT`, `HISTORY_LOST`, `CLOSED`
 */
export async function* watchPrefixes(
  session: EtcdSession,
  prefixes: readonly string[],
  startRevision: bigint,
  signal: AbortSignal,
): AsyncGenerator<readonly KeyChange[], void, undefined> {
  if (signal.aborted) return;
  const connection = session.connect();
  const what = `watching ${prefixes.length === 1 ? (prefixes[0] ?? '') : 'elections'}`;
  // The stream has no deadline, since a quiet watch is a good one; but its creation must be answered.
  const late = new AbortController();
  const timer = setTimeout(() => {
    late.abort(new ElectorError('ETCD_TIMEOUT', `${what}: etcd did not create a watch in time`));
  }, session.callTimeoutMs);
  let end = (): void => undefined;
  try {
    await connection.signIn(session.callTimeoutMs);
    const stream = connection.hold(await connection.watches.watch());
    end = () => {
      connection.release(stream);
      // etcd3 closes all channels of the connection if a stream fails that is still writable (`watch` in its `rpc.ts`).
      stream.end();
      stream.cancel();
    };
    // Stays for good: a stream that is cancelled emits an error after the other listeners are gone.
    stream.on('error', () => undefined);
    const answers = on(stream as unknown as EventEmitter, 'data', {
      signal: AbortSignal.any([signal, late.signal]),
      close: ['end'],
    }) as AsyncIterable<[IWatchResponse]>;
    for (const prefix of prefixes) {
      const range = { ...prefixRange(prefix), start_revision: startRevision.toString() };
      stream.write({ create_request: range });
    }
    let missing = prefixes.length;
    for await (const [answer] of answers) {
      if (answer.created && --missing === 0) clearTimeout(timer);
      session.checkHeader(connection, answer.header);
      if (answer.canceled) throw new ElectorError('WATCH_ENDED', `${what}: ${reasonOf(answer)}`);
      if (answer.events.length > 0) yield answer.events.map(toChange);
    }
    throw new ElectorError('WATCH_ENDED', `${what}: etcd ended it`);
  } catch (thrown) {
    if (isAborted(signal)) return;
    throw session.failed(connection, late.signal.aborted ? late.signal.reason : thrown, what);
  } finally {
    clearTimeout(timer);
    end();
  }
}

/** Its state changes while it is waited for, which the compiler does not see. */
function isAborted(signal: AbortSignal): boolean {
  return signal.aborted;
}

function toChange({ type, kv }: IWatchResponse['events'][number]): KeyChange {
  const isDeleted = type === 'Delete';
  return { key: kv.key.toString(), revision: BigInt(kv.mod_revision), isDeleted };
}

function reasonOf({ cancel_reason, compact_revision }: IWatchResponse): string {
  const isCompacted = BigInt(compact_revision) > 0n;
  if (isCompacted) return `its start was compacted away, up to revision ${compact_revision}`;
  return `cancelled: ${cancel_reason || 'etcd gave no reason'}`;
}

/** The range of all keys that start with `prefix`. */
export function prefixRange(prefix: string): { readonly key: Buffer; readonly range_end: Buffer } {
  const key = Buffer.from(prefix);
  const end = Buffer.from(key);
  // UTF-8 never ends in 0xff, so the last byte can always be raised.
  end[end.length - 1] = (end[end.length - 1] ?? 0) + 1;
  return { key, range_end: end };
}
