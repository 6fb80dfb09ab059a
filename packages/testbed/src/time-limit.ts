/** The testbed imports nothing of Herald, so it has its own short form of `timeLimit` in packages/program, which says why. */
export function timeLimit(
  delayMs: number,
  signal?: AbortSignal,
): Disposable & { readonly signal: AbortSignal } {
  const late = new AbortController();
  const timer = setTimeout(() => {
    late.abort(new DOMException(`timed out after ${delayMs} ms`, 'TimeoutError'));
  }, delayMs);
  return {
    signal: signal === undefined ? late.signal : AbortSignal.any([late.signal, signal]),
    [Symbol.dispose]: () => clearTimeout(timer),
  };
}
