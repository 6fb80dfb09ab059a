/** Keys are bytes. The model holds them as Latin-1 strings, which keep every byte and sort as etcd sorts. */

/** The keys from `from` up to, but not including, `to`. */
export interface KeyRange {
  readonly from: string;
  readonly to: string;
}

/** Sorts after every Latin-1 string. */
const afterAllKeys = '\u0100';

export function nameOf(key: Buffer | undefined): string {
  return key?.toString('latin1') ?? '';
}

/** Without `range_end` a request means one key; with a zero byte, all keys from `key` on. */
export function rangeOf(request: { readonly key?: Buffer; readonly range_end?: Buffer }): KeyRange {
  const from = nameOf(request.key);
  const end = nameOf(request.range_end);
  if (end === '') return { from, to: `${from}\0` };
  return { from, to: end === '\0' ? afterAllKeys : end };
}

export function rangeUnder(prefix: string): KeyRange {
  const from = nameOf(Buffer.from(prefix));
  return { from, to: from + afterAllKeys };
}

export function contains({ from, to }: KeyRange, name: string): boolean {
  return from <= name && name < to;
}
