/**
 * Which ranges of keys an elector reads, and in how many calls. Normally one call covers all
 * elections. If etcd refuses it because of the keys that it covers (a missing permission, an answer
 * that is too large), bisection finds the elections that cause this. These are *set aside* (left
 * out of the reads), so the others continue. No other failure sets an election aside.
 */
import type { ElectionName } from '@herald/core';
import { electorLimits } from '../config.ts';
import { oneLineMessage } from '../errors.ts';
import { isRefusedForKeys } from '../etcd/etcd-errors.ts';
import type { KeyRange } from '../etcd/watch.ts';
import { candidatesPrefix } from './candidate.ts';

export interface ReadPlan {
  /** The ranges of each call. */
  readonly calls: readonly (readonly KeyRange[])[];
  /** Elections that are left out, each with etcd's reason. */
  readonly setAside: ReadonlyMap<ElectionName, string>;
}

/**
 * Elections whose keys are adjacent in etcd's sort order, so that one range covers them. Never
 * empty.
 */
type Span = readonly { readonly election: ElectionName; readonly prefix: string }[];

/**
 * A single call, with one range per election. If there are too many elections, one range covers them all. It leaves out
 * the job and history keys, whose names begin with a dot, because etcd loads every value in a range at each renewal.
 */
export function fullPlan(clusterPath: string, elections: readonly ElectionName[]): ReadPlan {
  const ranges = fitsOneRangeEach(elections)
    ? elections.map((each) => candidatesPrefix(clusterPath, each))
    : [rangeOf(spanOf(clusterPath, elections))];
  return { calls: [ranges], setAside: new Map() };
}

/**
 * Finds out what etcd lets this elector read.
 *
 * @param read Reads the ranges in one call, as the elector would.
 * @throws ElectorError when `read` fails for another reason than its ranges
 */
export async function findPlan(
  clusterPath: string,
  elections: readonly ElectionName[],
  read: (ranges: readonly KeyRange[]) => Promise<unknown>,
): Promise<ReadPlan> {
  const refusalOf = async (ranges: readonly KeyRange[]): Promise<string | undefined> => {
    try {
      await read(ranges);
      return undefined;
    } catch (error) {
      if (!isRefusedForKeys(error)) throw error;
      return oneLineMessage(error);
    }
  };
  const setAside = new Map<ElectionName, string>();
  /** Halves the list of key ranges until etcd accepts a read of each part. */
  const bisect = async (spans: readonly Span[]): Promise<readonly (readonly Span[])[]> => {
    const refusal = await refusalOf(spans.map(rangeOf));
    if (refusal === undefined) return [spans];
    const [span = []] = spans;
    if (spans.length === 1 && span.length === 1) {
      for (const { election } of span) setAside.set(election, refusal);
      return [];
    }
    const parts = spans.length > 1 ? halves(spans) : halves(span).map((half) => [half]);
    return (await Promise.all(parts.map(bisect))).flat();
  };

  // If etcd refuses even an empty read, no election is the cause, so this throws.
  await read([]);
  const full = fullPlan(clusterPath, elections);
  if ((await refusalOf(full.calls.flat())) === undefined) return full;
  const all = spanOf(clusterPath, elections);
  const readable = (await bisect(fitsOneRangeEach(all) ? all.map((each) => [each]) : [all])).flat();
  // Bisection leaves many small calls. Merge them, because they usually fit into a single call.
  const calls: (readonly Span[])[] = [];
  while (readable.length > 0) {
    calls.push(...(await bisect(readable.splice(0, electorLimits.rangesPerReadMax))));
  }
  return { calls: calls.map((spans) => spans.map(rangeOf)), setAside };
}

export function halves<T>(all: readonly T[]): readonly (readonly T[])[] {
  const middle = Math.ceil(all.length / 2);
  return [all.slice(0, middle), all.slice(middle)];
}

function fitsOneRangeEach(elections: readonly unknown[]): boolean {
  return elections.length <= electorLimits.rangesPerReadMax;
}

function spanOf(clusterPath: string, elections: readonly ElectionName[]): Span {
  return elections
    .map((election) => ({ election, prefix: candidatesPrefix(clusterPath, election) }))
    .sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
}

function rangeOf(span: Span): KeyRange {
  const [first = '', last = ''] = [span[0]?.prefix, span.at(-1)?.prefix];
  return first === last ? first : { first, last };
}
