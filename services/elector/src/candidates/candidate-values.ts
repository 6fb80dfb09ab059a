/**
 * Fetches the values of candidates' keys, once per change. A read of the elections returns only key
 * names, because other users can store values of any size below an election.
 */
import { electorLimits } from '../config.ts';
import { isElectorError } from '../errors.ts';
import { isTooLarge } from '../etcd/etcd-errors.ts';
import type { Etcd, EtcdKey, KeyHead, KeysRead } from '../etcd/etcd.ts';

const concurrentCalls = 4;

export class CandidateValues {
  readonly #etcd: Pick<Etcd, 'readValues'>;
  readonly #isCandidate: (key: string) => boolean;
  /** The values fetched so far. They survive a failed read, so that the next read need not fetch them again. */
  #fetched = new Map<string, EtcdKey>();
  /** Identifies the etcd that the values came from, because a restored or wiped etcd uses the same revisions again. */
  #source = '';
  /** How many values one call fetches. Halved whenever a response is too large or times out. */
  #keysPerCall: number = electorLimits.rangesPerReadMax;

  constructor(etcd: Pick<Etcd, 'readValues'>, isCandidate: (key: string) => boolean) {
    this.#etcd = etcd;
    this.#isCandidate = isCandidate;
  }

  /**
   * Adds the values that the candidates' keys had at the read's revision. Only values that are not
   * cached are fetched.
   *
   * @throws ElectorError
   */
  async addTo(read: KeysRead): Promise<KeysRead<EtcdKey | KeyHead>> {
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
      const calls = Array.from({ length: concurrentCalls }, (_, n) =>
        next.slice(n * size, (n + 1) * size),
      );
      const results = await Promise.allSettled(
        calls.map(async (heads) => {
          for (const key of await this.#etcd.readValues(heads, read)) {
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

  keepOnly(keyExists: (key: string) => boolean): void {
    for (const key of this.#fetched.keys()) if (!keyExists(key)) this.#fetched.delete(key);
  }
}
