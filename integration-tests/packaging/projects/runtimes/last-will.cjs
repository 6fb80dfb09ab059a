/** A service with a last will and no logger. It leads until it is killed. */
const { createElector } = require('herald');

// If Herald starts this program as its guardian, that copy must not start a third.
if (process.env.IS_STARTED) setTimeout(() => undefined, 10_000);
else void lead();

async function lead() {
  process.env.IS_STARTED = 'yes';
  const elector = await createElector({
    etcd: process.env.ETCD,
    cluster: process.env.CLUSTER,
    elections: ['payments'],
    insecure: true,
    listen: '127.0.0.1:0',
    lastWill: true,
    // Longer than the test waits, so only a last will can free the leadership in time.
    ttlSeconds: 300,
  });
  for await (const _ of elector.election('payments').leadership()) {
    console.log(JSON.stringify({ msg: 'leads', pid: process.pid }));
  }
}
