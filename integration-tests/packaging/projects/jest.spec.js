const { createElector } = require('herald');
const { createClient } = require('herald/client');
const { createTestTier } = require('herald/client/testing');
const { lead } = require('./lead.cjs');

test('a service leads', async () => {
  process.stdout.write(`${await lead({ createElector, createClient })}\n`);
});

test('a caller finds the leader of a test tier', async () => {
  const tier = createTestTier({ election: 'payments' });
  const client = tier.createClient();
  tier.elect({ address: 'one:80' });
  expect((await client.getLeader()).address).toBe('one:80');
  await client.close();
});
