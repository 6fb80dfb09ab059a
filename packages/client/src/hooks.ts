/**
 * What a program can be told of the inner life of its client, for metrics and traces. Nothing is decided
 * here, and nothing is paid for what is not listened to.
 */
import { takeFunction } from '@herald/core';
import type { ElectionName } from '@herald/core';
import type { Attempt } from './attempts.ts';
import { checked } from './errors.ts';
import type { LeaderResult, LeaderUpdate } from './results.ts';

/** A call that has to wait. Calls that are answered from the cache are counted in `stats()` only. */
export interface CallStart {
  /** The method that was called. */
  readonly what: 'getLeader' | 'withLeader' | 'listMembers' | 'convergence';
  /** Name of the election. */
  readonly election: ElectionName;
}

export interface CallEnd {
  /** How long the call took, in milliseconds. */
  readonly durationMs: number;
  /** What the call rejects with; `undefined` when it succeeded. Mostly a `HeraldClientError`. */
  readonly error: unknown;
  /** The leader that was found, or at which the work was done; `undefined` where there is none. */
  readonly leader: LeaderResult | undefined;
  /** The newest attempts of the call, oldest first. */
  readonly attempts: readonly Attempt[];
  /** Redirects that the call followed. */
  readonly redirects: number;
  /** Further requests, not counting redirects. */
  readonly retries: number;
}

/** Follows one call. */
export interface CallObserver {
  /** Called when the call has ended. */
  readonly onEnd?: (end: CallEnd) => void;
  /** Runs the work of `withLeader`, each time it is run: to put it into the context of a span. */
  readonly aroundWork?: <T>(leader: LeaderResult, work: () => T) => T;
}

/**
 * Functions that are called as things happen, in the turn in which they happen: they must be quick. What
 * one throws harms no call; it becomes an uncaught exception, as that of an event listener does.
 */
export interface ClientHooks {
  /** Called when a call begins. It may return an observer for that call. */
  readonly onCall?: (start: CallStart) => CallObserver | undefined;
  /** One question to one endpoint, or one run of the work, has ended. Called once for an attempt that calls share. */
  readonly onAttempt?: (attempt: Attempt) => void;
  /** Another change became known: a leader or a vacancy. Not called for renewals. */
  readonly onChange?: (update: LeaderUpdate) => void;
}

/** `hook`, made harmless. */
export function harmless<Event>(hook: (event: Event) => void): (event: Event) => void {
  return (event) => {
    try {
      hook(event);
    } catch (error) {
      queueMicrotask(() => {
        throw error;
      });
    }
  };
}

/** The hooks of a client, made harmless once. They stay methods: of an instance of a class, too. */
export function harmlessHooks(given: ClientHooks | null | undefined): ClientHooks {
  const hooks = given ?? {};
  for (const name of ['onCall', 'onAttempt', 'onChange'] as const) {
    checked(() => hooks[name] && takeFunction(hooks[name], `hooks.${name}`));
  }
  return {
    ...(hooks.onCall && { onCall: (start) => observerOf(hooks, start) }),
    ...(hooks.onAttempt && { onAttempt: harmless((attempt) => hooks.onAttempt?.(attempt)) }),
    ...(hooks.onChange && { onChange: harmless((update) => hooks.onChange?.(update)) }),
  };
}

function observerOf(hooks: ClientHooks, start: CallStart): CallObserver | undefined {
  let observer: CallObserver | undefined;
  harmless<CallStart>((event) => {
    observer = hooks.onCall?.(event);
  })(start);
  if (observer === undefined) return undefined;
  const given = observer;
  return {
    onEnd: harmless((end) => given.onEnd?.(end)),
    aroundWork: (leader, work) => runWithin(given, leader, work),
  };
}

/** Runs the work once, whatever the hook does: throws, forgets to run it, or runs it twice. */
function runWithin<T>(observer: CallObserver, leader: LeaderResult, work: () => T): T {
  let ran: { readonly result: T } | undefined;
  const runOnce = (): T => (ran ??= { result: work() }).result;
  harmless<LeaderResult>((at) => observer.aroundWork?.(at, runOnce))(leader);
  return runOnce();
}
