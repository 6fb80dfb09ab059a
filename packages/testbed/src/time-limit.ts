/**
 * A signal that aborts after a delay. It is a short copy of `timeLimit` from packages/program, which explains why it is
 * needed, because the testbed imports nothing from Herald.
 */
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
