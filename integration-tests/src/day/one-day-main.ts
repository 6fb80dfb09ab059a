/**
 * `node one-day-main.js PROJECT PLAN`: runs one day and prints its course. Exits with 1 if a check is broken or an
 * event fails. It is a program of its own because its network has no route to the registry from which the project is
 * installed.
 */
import { join } from 'node:path';
import { ownNetwork } from '@herald/testbed';
import { vacancies } from '../observer/judge.ts';
import { StatusObserver } from '../observer/observer.ts';
import { judge, judgeCrontabs, type Span, type Verdict, type Violation } from './checks.ts';
import { DayFleet, heraldScript } from './fleet.ts';
import { plainGround, productionGround } from './ground.ts';
import { describeEvent, type DayPlan } from './plan.ts';
import { nowMs } from './programs/journal.ts';

const violationsShownMax = 3;

const network = ownNetwork();
const [project = '', plan = ''] = process.argv.slice(2);
const { setting, events } = JSON.parse(plan) as DayPlan;
const dayStartMs = nowMs();

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}

function printAt(atMs: number, text: string): void {
  const time = `${seconds(atMs - dayStartMs).padStart(9)}  `;
  console.log(time + text.replaceAll('\n', `\n${' '.repeat(time.length)}`));
}

function summarize(spans: readonly Span[]): string {
  const calls = spans.filter(({ kind }) => kind === 'call');
  const failed = calls.filter(({ reason }) => reason !== undefined).length;
  const longestMs = Math.max(0, ...calls.map(({ startMs, endMs = nowMs() }) => endMs - startMs));
  const leaders = spans.filter(({ kind }) => kind === 'leadership').map(({ by }) => by);
  return [
    `${String(calls.length).padStart(4)} POSTs`,
    ...(failed > 0 ? [`${failed} FAILED`] : []),
    `longest ${seconds(longestMs)}`,
    ...(leaders.length > 0 ? [`led by ${leaders.join(' > ')}`] : []),
  ].join(', ');
}

function printVerdict({ check, violations }: Verdict): void {
  console.log(
    violations.length === 0 ? `  ✔ ${check}` : `  ✖ ${check}: ${violations.length} found`,
  );
  for (const { atMs, text } of violations.slice(0, violationsShownMax)) printAt(atMs, text);
}

const herald = join(project, heraldScript);
await using ground = await (setting.isProduction
  ? productionGround(network, herald)
  : plainGround(network, herald, setting.hasPassword));
await using fleet = new DayFleet(network, ground, project, setting);

const observer = new StatusObserver({
  ask: () => fleet.askStatus(),
  troubles: () => {
    const led = fleet.spans.filter(({ kind }) => kind === 'leadership');
    const periods = led.map(({ startMs, endMs = Infinity }) => ({ startMs, endMs }));
    return vacancies(periods, dayStartMs);
  },
});

async function step(title: string, act: () => Promise<void>): Promise<void> {
  const sinceMs = nowMs();
  try {
    await act();
    await Promise.all([fleet.rest(), observer.expectWell()]);
  } finally {
    const spans = fleet.spans.filter(({ startMs }) => startMs >= sinceMs);
    printAt(sinceMs, `${title.padEnd(50)}${summarize(spans)}`);
  }
}

const failures: Violation[] = [];
function addFailure(error: unknown): void {
  failures.push({ atMs: nowMs(), text: String(error) });
}

try {
  await step('start', () => fleet.start());
  for (const event of events) {
    await step(describeEvent(event), () => observer.during(() => fleet.cause(event)));
  }
} catch (error) {
  addFailure(error);
}
await fleet.stop().catch(addFailure);

const verdicts = [
  { check: 'no event or process fails', violations: failures },
  ...judge(fleet.spans, fleet.stopRequests),
  ...(setting.isProduction ? judgeCrontabs(fleet.spans) : []),
  { check: 'no verdict of herald status is wrong', violations: observer.wrongVerdicts },
];
for (const verdict of verdicts) printVerdict(verdict);
if (verdicts.some(({ violations }) => violations.length > 0)) process.exitCode = 1;
