/** Chooses among the failures of several endpoints, by their codes. */
import { limitAdviceFor, weightOf, type ConnectionFailure } from '@herald/wire';
import type { Attempt, AttemptOutcome } from '../base/attempts.ts';
import { clientLimits } from '../base/tuning.ts';
import { hasTls, type OperatorTransport, type Transport } from '../transport.ts';
import { connectionFailures } from './question.ts';

export function causeOf(attempt: Attempt): ConnectionFailure {
  return connectionFailures.get(attempt) ?? 'other';
}

const failed: readonly AttemptOutcome[] = ['unreachable', 'timeout', 'rejected', 'untrusted'];

/** The last failure of each endpoint, oldest first. The cause of an earlier one may have been corrected. */
export function lastFailures(attempts: readonly Attempt[]): readonly Attempt[] {
  const all = attempts.filter(({ outcome }) => failed.includes(outcome));
  return all
    .filter((each) => each === all.findLast(({ endpoint }) => endpoint === each.endpoint))
    .slice(-clientLimits.attemptsKeptMax);
}

/** The failure that tells more than `reported` and all others, if there is one. */
export function moreTelling(reported: Attempt, attempts: readonly Attempt[]): Attempt | undefined {
  return lastFailures(attempts)
    .filter((each) => weigh(each) > weigh(reported))
    .sort((a, b) => weigh(a) - weigh(b))
    .at(-1);
}

/** The advice on a member's limit of connections, if one of the endpoints may have reached it. */
export function limitAdvice(
  attempts: readonly Attempt[],
  transport: Transport | OperatorTransport,
): string {
  return (
    lastFailures(attempts)
      .map((each) => limitAdviceFor(causeOf(each), transport[hasTls] === true))
      .find(Boolean) ?? ''
  );
}

/** An endpoint that understands a request and refuses it tells as much as a wrong port. */
function weigh(attempt: Attempt): number {
  const isRefusal = attempt.outcome === 'rejected' || attempt.outcome === 'untrusted';
  return weightOf(isRefusal ? 'wrong-port' : causeOf(attempt));
}
