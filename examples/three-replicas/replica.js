// One of three replicas of a small service. Only the one that leads takes payments.
//   node replica.js 1        and the same with 2 and 3
import { createServer } from 'node:http';
import { createElector, leaderGuard } from 'herald';

const number = Number(process.argv[2] ?? 1);
const id = `replica-${number}`;
const port = 8080 + number;

const elector = await createElector({
  id,
  elections: { payments: `127.0.0.1:${port}` }, // where callers reach this replica while it leads
  etcd: 'http://127.0.0.1:2379',
  listen: `127.0.0.1:${7400 + number}`, // where Herald answers who leads
  lastWill: true, // if this process is killed, the next replica leads at once
  insecure: true, // for a trial on one machine
});
const payments = elector.election('payments');
const guard = leaderGuard(elector, 'payments');
const guarded = guard.middleware(); // refuses with 421 unless it leads, and a hand-over waits for its calls

createServer((request, response) => {
  guarded(request, response, () => {
    // Your database goes here. Write the leadership's token with the payment: see docs/FENCING.md.
    response.end(`${request.url} taken by ${id}, epoch ${guard.leadership()?.epoch}\n`);
  });
}).listen(port, '127.0.0.1');

console.log(`${id} has started`);
for await (const { epoch, signal } of payments.leadership()) {
  console.log(`${id} leads, epoch ${epoch}`);
  signal.addEventListener('abort', () => console.log(`${id} leads no more`));
}
