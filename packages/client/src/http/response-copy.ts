/** Copies a `Response` with a different body or status, because a `Response` is immutable. */

const original = Symbol('original');
const standardClone = Symbol('clone');

export function copyOf(
  response: Response,
  change: Partial<Pick<Response, 'body' | 'status'>>,
): Response {
  const { body = response.body, status = response.status } = change;
  const { headers, redirected, statusText, type, url } = response;
  // The constructor rejects a status above 599 and some `statusText` values that servers send, so both are set below.
  const copy = new Response(body, { headers, status: Math.min(status, 599) });
  // The copy keeps a reference to the original, because undici cancels the body when the original
  // is garbage-collected.
  return Object.defineProperties(copy, {
    status: { value: status },
    statusText: { value: statusText },
    type: { value: type },
    url: { value: url },
    clone: { value: () => cloneOf(copy) },
    redirected: { value: redirected, configurable: true },
    [original]: { value: response },
  });
}

/** The standard clone lacks the fields that `copyOf` has set, and has to be kept like an original. */
function cloneOf(copy: Response): Response {
  const clone = Response.prototype.clone.call(copy);
  return Object.defineProperty(copyOf(copy, { body: clone.body }), standardClone, { value: clone });
}
