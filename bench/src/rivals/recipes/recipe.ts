/** A recipe is the code that a user of one system writes. The benchmark counts its lines. */
export const election = 'payments';
export const port = 8080;
export const timeoutMs = 5_000;
export const post = { method: 'POST', body: '{}' };

/** Addresses have no ports. */
export interface Place {
  readonly host: string;
  readonly replicas: readonly string[];
  /** The members of the store, or the server in front of them. */
  readonly store: readonly string[];
  /** Herald's key folders. */
  readonly keys: string;
}

export type Handler = (
  request: { readonly url?: string | undefined },
  response: { end(text: string): void },
) => Promise<void>;
export type Answer = Pick<Response, 'status' | 'text'>;
/** Whether the replica would run a call that arrived now. */
export type Accepts = () => boolean;
export type Send = (path: string) => Promise<Answer>;

export interface Recipe {
  serve(place: Place, handle: Handler, tuning: object): Accepts | Promise<Accepts>;
  connect(place: Place, tuning: object): Promise<Send>;
}

/** For an error after which the recipe tries again. The log is shown if a lane fails. */
export function report(error: unknown): undefined {
  console.error(String(error));
}
