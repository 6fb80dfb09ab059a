/**
 * Fetches the values of candidates' keys, each once for each change. A read of elections only names keys, because the values
 * of other users below an election can be of any size.
 */
import { electorLimits } from '../config.ts';
import { isElectorError } from '../errors.ts';
import { isTooLarge } from '../etcd/etcd-errors.ts';
import type { Etcd, EtcdKey, KeyHead, KeysRead } from '../etcd/etcd.ts';
import type { CallLimits } from '../etcd/session.ts';

/** Calls that fetch values at the same time. */
const callsAtOnce = 4;

export class CandidateValues {
  readonly #etcd: Pick<Etcd, 'readValues'>;
  readonly #isCandidate: (key: string) => boolean;
  /** Outlasts a read that fails, so the next one continues where that one ended. */
  #fetched = new Map<string, EtcdKey>();
  /** The etcd that they came from. Two histories can share revisions. */
  #source = '';
  /** Halved while answers are too large or too late. */
  #keysPerCall: number = electorLimits.rangesPerReadMax;

  constructor(etcd: Pick<Etcd, 'readValues'>, isCandidate: (key: string) => boolean) {
    this.#etcd = etcd;
    this.#isCandidate = isCandidate;
  }

  /**
   * The read with the values that the keys of candidates had at its revision. Calls etcd only for those that are not known.
   *
   * @throws ElectorError
   */
  async addTo(read: KeysRead, limits?: CallLimits): Promise<KeysRead<EtcdKey | KeyHead>> {
    const source = [read.clusterId, read.raftTerm, read.markKey?.modRevision].join();
    if (source !== this.#source) [this.#source, this.#fetched] = [source, new Map<string, never>()];
    const fetched = this.#fetched;
    const keys: (EtcdKey | KeyHead)[] = [];
    const missing = new Map<string, KeyHead>();
    for (const head of read.keys) {
      const known = fetched.get(head.key);
      if (known?.modRevision === head.modRevision) keys.push(known);
      else if (this.#isCandidate(head.key)) missing.set(head.key, head);
      else keys.push(head);
    }
    while (missing.size > 0) {
      const size = Math.min(this.#keysPerCall, missing.size);
      const next = [...missing.values()];
      const calls = Array.from({ length: callsAtOnce }, (_, n) =>
        next.slice(n * size, (n + 1) * size),
      );
      const results = await Promise.allSettled(
        calls.map(async (heads) => {
          for (const key of await this.#etcd.readValues(heads, read, limits)) {
            fetched.set(key.key, key);
            missing.delete(key.key);
            keys.push(key);
          }
        }),
      );
      const failure = results.find((each) => each.status === 'rejected');
      if (failure === undefined) continue;
      const error: unknown = failure.reason;
      if (isTooLarge(error) || isElectorError(error, 'ETCD_TIMEOUT')) {
        this.#keysPerCall = Math.ceil(size / 2);
      }
      if (!isTooLarge(error) || size === 1) throw error;
    }
    this.#keysPerCall = electorLimits.rangesPerReadMax;
    return { ...read, keys };
  }

  keepOnly(isThere: (key: string) => boolean): void {
    for (const key of this.#fetched.keys()) if (!isThere(key)) this.#fetched.delete(key);
  }
}
