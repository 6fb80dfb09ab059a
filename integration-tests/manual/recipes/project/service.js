/** The page's `service.js`, with a `pay` that writes its start and its end to a journal, which all replicas share. */
import { appendFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { aborted } from 'node:util';
import { createElector, leaderGuard } from 'herald';

const { JOURNAL, OPTIONS, PLACE, PORT } = process.env;

export const port = Number(PORT);
export const elector = await createElector({
  ...JSON.parse(OPTIONS),
  elections: port ? { payments: `127.0.0.1:${port}` } : ['payments'],
  insecure: true,
  ttlSeconds: 60,
  // If a hand-over waits for work that never ends, the replica does not exit in time.
  stopTimeoutMs: 600_000,
});
export const guard = leaderGuard(elector, 'payments');

/** How long these kinds of order last into a hand-over, so that a successor that starts early overlaps them. */
const outlastsMs = { slow: 500, abandoned: 1_000 };
const failed = new Set();

/** The part of an order's id before the dash is its kind. */
export async function pay({ id }, { token }) {
  const [kind] = id.split('-');
  if (kind === 'failing' && !failed.has(id)) {
    failed.add(id);
    throw new Error('the bank is closed');
  }
  const write = (step) => appendFileSync(JOURNAL, `${step} ${id} ${token} ${PLACE}\n`);
  write('start');
  if (kind in outlastsMs)
    await aborted(elector.election('payments').currentLeadership().signal, elector);
  await delay(outlastsMs[kind] ?? 20);
  write('end');
  return `paid ${id}`;
}

export const database = { end: async () => console.log('the database is closed') };
