/**
 * Ends the open leaderships of a dead process in their histories, whose format is in `history/entries.ts`.
 *
 * Rule P16.7: Only the guardian records a crash, because it alone has seen the process die. It does so after it has
 * revoked the lease, and only for a few elections, so it delays no successor. If that lease had already ended,
 * something else has ended its leaderships.
 */
import type { ClientHttp2Session } from 'node:http2';
import { call, field, readField } from './etcd-call.ts';
import type { Will } from './last-will.ts';

/** A service manager may wait for the guardian before it restarts the process. */
const recordMsMax = 2_000;
/** The successor writes to the same key. */
const attemptsMax = 3;
/** The target of a `Compare`: field 2 is VALUE. */
const ofValue = [0x10, 3];

interface Crash {
  readonly session: ClientHttp2Session;
  readonly token: string;
  readonly revoked: readonly string[];
  readonly diedAt: string;
}

interface StoredHistory {
  readonly herald: unknown;
  readonly leaderships: readonly {
    readonly lease?: string;
    readonly began: string;
    readonly stopped?: string;
    end?: object;
  }[];
}

/** Never rejects. After a failure, the history shows that the leader has vanished. */
export async function recordCrash(crash: Crash, { histories = [] }: Will): Promise<void> {
  if (crash.revoked.length === 0) return;
  const untilMs = performance.now() + recordMsMax;
  await Promise.allSettled(histories.map((key) => recordIn(key, crash, untilMs)));
}

async function recordIn(key: string, crash: Crash, untilMs: number): Promise<void> {
  const { diedAt, revoked, session, token } = crash;
  const ask = async (method: string, request: readonly number[]): Promise<Buffer> =>
    (await call(session, method, request, token, Math.max(1, untilMs - performance.now()))).message;
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const value = readField(readField(await ask('KV/Range', field(1, key)), 2), 5).toString();
    const history = JSON.parse(value) as StoredHistory;
    const open = history.leaderships.findLast(({ lease = '' }) => revoked.includes(lease));
    if (history.herald !== 1 || open === undefined || open.end !== undefined) return;
    // Leave open when it stopped taking calls, because it may have hung before it died. Its successor's sighting
    // narrows that.
    const earliest = open.stopped === undefined ? open.began : undefined;
    open.end = { cause: 'crashed', earliest, at: diedAt };
    const isUnchanged = field(1, [...ofValue, ...field(3, key), ...field(7, value)]);
    const put = field(2, field(2, [...field(1, key), ...field(2, JSON.stringify(history))]));
    const succeeded = readField(await ask('KV/Txn', [...isUnchanged, ...put]), 2);
    if (succeeded.length > 0) return;
  }
}
