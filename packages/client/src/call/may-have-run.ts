/** Tells the caller that work may have run (P5.3), if the error itself does not. */
import { HeraldClientError } from '../errors.ts';

/**
 * Sets `mayHaveRun` on the error of a nested call or of a followed redirect, because the outer work or the first
 * request has already run. The error is modified in place, because callers compare it by identity and may have
 * subclassed it. A read-only error is wrapped instead.
 */
export function withMayHaveRun(error: HeraldClientError): HeraldClientError {
  if (error.mayHaveRun) return error;
  if (Object.getOwnPropertyDescriptor(error, 'mayHaveRun')?.writable === true)
    return Object.assign(error, { mayHaveRun: true });
  const { attempts, code, message, redirects, retries, retryAfterMs } = error;
  const details = { attempts, redirects, retries, retryAfterMs, cause: error, mayHaveRun: true };
  return new HeraldClientError(code, message, details);
}
