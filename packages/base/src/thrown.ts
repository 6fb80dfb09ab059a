/**
 * Reads what a program has thrown. That can be any value, and even inspecting it can throw. A
 * getter may throw, `String()` throws for an object without a prototype, and `instanceof` throws
 * for a revoked proxy. These functions never throw.
 *
 * Rule K7: Herald keeps running whatever value a program's callback throws or rejects with.
 */
import { withoutCredentials } from './credentials.ts';

/**
 * Messages are cut to this length, because they are kept in records and logs, and searched with
 * regular expressions.
 */
const messageCharactersMax = 8_192;

/** The result of `read`, or undefined if it throws. Use this only if the reason does not matter. */
export function tryRead<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export function isInstance<Instance>(
  value: unknown,
  kind: abstract new (...args: never[]) => Instance,
): value is Instance {
  return tryRead(() => value instanceof kind) === true;
}

/** The message of any thrown value, as well-formed text of a bounded length, without credentials. */
export function redactedMessage(thrown: unknown): string {
  // `instanceof Error` is not used, because it fails for errors from another realm, such as Node's
  // own errors under Jest.
  const message = tryRead(() => (thrown as { readonly message?: unknown }).message);
  const start = () => (thrown as unknown[]).slice(0, messageCharactersMax);
  const whole = () =>
    String(Array.isArray(thrown) || ArrayBuffer.isView(thrown) ? start() : thrown);
  const text = typeof message === 'string' ? message : tryRead(whole);
  // Cut generously before cleaning, because a part of a URL is no longer recognised.
  const read = endsOf(text ?? 'a value that cannot be converted to text', 8 * messageCharactersMax);
  return endsOf(withoutCredentials(read), messageCharactersMax).replace(/\p{Cs}/gu, '\ufffd');
}

/** Keeps the end too, because the cause often follows a long key or path. */
function endsOf(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max / 2)}…${text.slice(-max / 2)}` : text;
}

export function inOneLine(text: string): string {
  // Match any white space, because a regex that requires `\n` takes quadratic time on a long run of plain spaces.
  return text.replace(/\s+/g, (space) => (space.includes('\n') ? ' ' : space));
}
