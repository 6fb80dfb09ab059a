/**
 * Stands in for cron, which needs root. Starts the line of docs/JOBS.md at boot, and then at each minute of this
 * machine's clock, until SIGTERM.
 */
import { execFile } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { begin } from './journal.ts';

export interface CrontabOptions {
  readonly id: string;
  /** The variables at the head of the crontab. */
  readonly variables: Readonly<Record<string, string>>;
}

const minuteMs = 60_000;
const line = `herald once report --schedule '* * * * *' -- printenv HERALD_DUE`;

const { id, variables } = JSON.parse(process.argv[2]!) as CrontabOptions;
const stopping = new AbortController();
process.once('SIGTERM', () => stopping.abort());

function startLine(dueMs: number): void {
  const due = new Date(dueMs).toISOString().replace('.000', '');
  const end = begin({ kind: 'cron line', id: due, by: id });
  execFile('sh', ['-c', line], { env: { ...process.env, ...variables } }, (error, ran, mail) => {
    for (const each of ran.split('\n').filter(Boolean)) begin({ kind: 'run', id: each, by: id })();
    end(error?.message ?? (mail || undefined));
  });
}

for (let lastMs = 0; !stopping.signal.aborted;) {
  const nowMs = new Date().getTime();
  const dueMs = nowMs - (nowMs % minuteMs);
  if (dueMs > lastMs) startLine((lastMs = dueMs));
  await pause(dueMs + minuteMs - nowMs, undefined, stopping).catch(() => undefined);
}
