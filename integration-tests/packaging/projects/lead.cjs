/** What every project does. It passes in Herald's functions, because each loads them in its own way. */
exports.lead = async ({ createElector, createClient }) => {
  const { ETCD: etcd, ELECTION: election, LISTEN: listen, CRASH: crash } = process.env;
  const elector = await createElector({
    elections: { [election]: '127.0.0.1:8080' },
    etcd,
    listen,
    insecure: true,
    lastWill: crash === 'yes',
    // Longer than the test waits, so only a last will can free the leadership in time.
    ttlSeconds: 300,
  });
  const client = createClient({ seeds: [listen], election, insecure: true });
  try {
    for await (const _ of elector.election(election).leadership()) {
      if (crash === 'yes') process.kill(process.pid, 'SIGKILL');
      const { address } = await client.getLeader({ timeoutMs: 60_000 });
      return `${address} leads`;
    }
  } finally {
    await client.close();
    await elector.close();
  }
};
