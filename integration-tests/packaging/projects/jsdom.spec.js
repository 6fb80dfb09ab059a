const { createElector, leaderGuard } = require('herald');
const { createTestElector } = require('herald/testing');

test('the test elector leads, hands over and closes', async () => {
  const kit = createTestElector({ elections: ['payments'] });
  const guard = leaderGuard(kit.elector, 'payments');
  const { signal } = await kit.grant();
  expect(guard.check()).toBeUndefined();
  await kit.elector.election('payments').stepDown({ graceful: true });
  expect(signal.aborted).toBe(true);
  await kit.elector.close();
});

test('the test elector runs a job', async () => {
  const kit = createTestElector({ elections: ['reports'] });
  const work = jest.fn();
  kit.elector.election('reports').schedule('0 3 * * *', work);
  await kit.grant();
  await kit.runJob();
  expect(work).toHaveBeenCalledTimes(1);
  await kit.elector.close();
});

test('the real elector names the environment that it needs', async () => {
  const options = { elections: ['payments'], insecure: true, listen: '127.0.0.1:0' };
  await expect(createElector(options)).rejects.toThrow('@jest-environment node');
});
