import { Stage, type StageOptions } from '../stage.ts';

/**
 * Stops `count` nodes gracefully, and kills one more. Returns the different counts that survivors have a minute later.
 */
export function stopTogether(options: StageOptions, count: number, withinMs: number): string[] {
  const stage = new Stage({ ...options, formed: true });
  stage.form();
  const { simulation } = stage;
  const [crashing = 0, ...leaving] = stage.someNodes(count + 1);
  simulation.kill(crashing, 'process');
  for (const node of leaving)
    simulation.later(withinMs * stage.random(), () => simulation.leave(node));
  stage.wait(60_000);
  const counts = simulation.members
    .filter(({ alive }) => alive)
    .map(({ engine }) => engine.memberCounts);
  return [
    ...new Set(counts.map(({ left, unreachable }) => `${left} left, ${unreachable} unreachable`)),
  ];
}
