/**
 * Classifies an error of grpc-js that the work of `withLeader` threw. UNAVAILABLE alone does not prove that the work
 * did not run: the connection may have broken after the request was sent, or the service may pass on the status of a
 * backend. Only a failure to connect to the leader itself proves that nothing was sent.
 */
import { status } from '@grpc/grpc-js';
import { readNotLeader } from '@herald/wire';
import { peerAt } from '../call/peers.ts';
import { fieldsOf } from '../base/thrown.ts';
import type { FailureClassifier } from '../call/work-failure.ts';
import { metadataOf, pushbackOf } from './grpc-errors.ts';

export const readGrpcFailure: FailureClassifier = (thrown) => {
  const metadata = metadataOf(thrown);
  if (metadata === undefined) return undefined;
  const { code, details } = fieldsOf(thrown);
  const pushback = pushbackOf(metadata);
  switch (code) {
    case status.FAILED_PRECONDITION: {
      const refusal = readNotLeader({ code, metadata });
      if (refusal === undefined) return undefined;
      const { election, known, retryAfterMs = 0 } = refusal;
      return { kind: 'not-leader', election, known, epoch: 0n, retryAfterMs };
    }
    case status.UNAVAILABLE: {
      if (pushback === 'never') return undefined;
      const address = pushback === undefined ? addressNotReached(details) : undefined;
      if (address !== undefined) return { kind: 'not-sent', peers: [peerAt(address)] };
      return { kind: 'lost', retryAfterMs: pushback ?? 0 };
    }
    case status.RESOURCE_EXHAUSTED:
      if (typeof pushback !== 'number') return undefined;
      return { kind: 'busy', retryAfterMs: pushback };
    case status.CANCELLED:
      return { kind: 'cancelled' };
    default:
      return undefined;
  }
};

/** The `host:port` that grpc-js failed to resolve or to connect to. It is available only in the error text. */
function addressNotReached(details: unknown): string | undefined {
  if (typeof details !== 'string') return undefined;
  const match =
    /^Name resolution failed for target dns:(\S+:\d+)$/.exec(details) ??
    /^No connection established\. .*connect E[A-Z]+ (\S+:\d+)/.exec(details);
  return match?.[1];
}
