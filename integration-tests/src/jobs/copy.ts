/** One copy of a program with many jobs, written as a user would. It reports the start and the end of each run. */
import { setTimeout as pause } from 'node:timers/promises';
import { createElector, type DueRun } from '@herald/elector';

const [id = '', etcd = '', jobCount = '1'] = process.argv.slice(2);
const elections = Array.from({ length: Number(jobCount) }, (_, index) => `job-${index + 1}`);
const elector = await createElector({
  id,
  elections,
  etcd: { endpoints: etcd, waitMs: 60_000 },
  ttlSeconds: 10,
  lastWill: true,
  insecure: true,
  listen: '127.0.0.1:0',
});

const say = (what: string, election: string, { due }: DueRun): void => {
  process.stdout.write(`${what} ${election} ${due.toISOString()}\n`);
};
for (const election of elections) {
  const work = async (run: DueRun): Promise<void> => {
    say('begins', election, run);
    // Some are over at once, some take half of the time until the next one.
    const endMs = performance.now() + 30_000 * Math.random() ** 3;
    while (performance.now() < endMs && run.isLeader()) await pause(50);
    if (run.isLeader()) say('finished', election, run);
  };
  elector.election(election).schedule('* * * * *', work);
}
process.stdout.write('ready\n');
