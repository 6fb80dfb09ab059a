/** A replica without a logger, as most programs are. Herald's warnings go to its standard error. */
import { createElector } from '@herald/elector';

const [id = '', listen = '', endpoints = '', ttlSeconds = ''] = process.argv.slice(2);
// Stands for the replica's own work.
setInterval(() => undefined, 60_000);
// Loading can outlast a lease, so a restart loads before the former process is killed.
const told = new Promise((resolve) => process.once('SIGUSR2', resolve));
console.log(JSON.stringify({ msg: 'loaded' }));
await told;
const elector = await createElector({
  id,
  listen,
  elections: ['work'],
  etcd: { endpoints },
  ttlSeconds: Number(ttlSeconds),
  insecure: true,
});
const candidacy = elector.election('work');
const timer = setInterval(() => {
  if (candidacy.state !== 'waiting') return;
  console.log(JSON.stringify({ msg: 'on standby', place: candidacy.place }));
  clearInterval(timer);
}, 20);
