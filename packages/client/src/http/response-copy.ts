/** A response of `fetch` is immutable, so another body or status needs a copy. */

const original = Symbol('original');

export function copyOf(
  response: Response,
  change: Partial<Pick<Response, 'body' | 'status'>>,
): Response {
  const { body = response.body, status = response.status } = change;
  const { headers, redirected, statusText, url } = response;
  // The constructor refuses a status above 599 and some texts, which servers can send.
  const copy = new Response(body, { headers, status: Math.min(status, 599) });
  // The copy keeps a reference to the original, because undici cancels the body when the original
  // is garbage-collected.
  return Object.defineProperties(copy, {
    status: { value: status },
    statusText: { value: statusText },
    url: { value: url },
    redirected: { value: redirected, configurable: true },
    [original]: { value: response },
  });
}
