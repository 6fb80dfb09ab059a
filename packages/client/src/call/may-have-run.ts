/** Tracks whether any work of a call may have run (P5.3). Only this file changes that, and only from false to true. */
import { HeraldClientError } from '../errors.ts';

export class WorkTrace {
  #mayHaveRun = false;

  get mayHaveRun(): boolean {
    return this.#mayHaveRun;
  }

  /** Records a run that ended without proof that it did nothing. */
  noteRun(): void {
    this.#mayHaveRun = true;
  }
}

/**
 * The error of a call that began after other work had run: it was nested in that work, or it followed a redirect. The
 * error stays the same object unless the program has made it read-only, because callers compare it and may have subclassed it.
 */
export function afterWorkRan(error: HeraldClientError): HeraldClientError {
  if (error.mayHaveRun) return error;
  if (Object.getOwnPropertyDescriptor(error, 'mayHaveRun')?.writable === true)
    return Object.assign(error, { mayHaveRun: true });
  const { attempts, code, message, redirects, retries, retryAfterMs } = error;
  const details = { attempts, redirects, retries, retryAfterMs, cause: error, mayHaveRun: true };
  return new HeraldClientError(code, message, details);
}
