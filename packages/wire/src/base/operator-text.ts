/**
 * Carries a program's own text beside the public fields of an answer, under a symbol that no codec and no JSON writes.
 *
 * Rule K12: The free text of a program's function or command goes only to its process's log, and to an operator who
 * asks that process.
 */
const operatorFields = Symbol('for operators');

/** Request metadata of a caller that publishes the answer, and so must not count as an operator without TLS. */
export const publishesKey = 'herald-publishes';

/** To be spread into an object. `forOperator` replaces that object's fields with these. */
export const onlyForOperators = (fields: object): object => ({ [operatorFields]: fields });

export function forOperator<Answer>(answer: Answer): Answer {
  if (typeof answer !== 'object' || answer === null || ArrayBuffer.isView(answer)) return answer;
  const changed = Object.entries(answer as Record<string, unknown>).flatMap(([name, part]) => {
    const shown = forOperator(part);
    return shown === part ? [] : [[name, shown] as const];
  });
  const own: unknown = Reflect.get(answer, operatorFields);
  if (changed.length === 0 && own === undefined) return answer;
  return Object.assign(Array.isArray(answer) ? [] : {}, answer, Object.fromEntries(changed), own);
}
