/** The time limit of commands for a list of members that arrives in pages. The client's clock is virtual. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { createClient, systemClock, VirtualClock, type Transport } from '@herald/client';
import { exitCodes } from '@herald/program';
import { clusterOf, leading, run, waiting, type Cluster } from '../test-support/memory-cluster.ts';

/** A healthy cluster whose node needs these times for the pages of its list. */
function paging(t: TestContext, pagesMs: readonly number[]): Cluster {
  const clock = new VirtualClock();
  t.mock.method(systemClock, 'nowMs', clock.nowMs.bind(clock));
  t.mock.method(systemClock, 'startTimer', clock.startTimer.bind(clock));
  const { network, operator } = clusterOf({ 'elector-a': leading, 'elector-b': waiting });
  const direct = { ...network.transport(), ...operator };
  const members: Transport['members'] = async (address, call, sample) => {
    for (const pageMs of (sample?.sampleSize ?? 0) === 0 ? pagesMs : []) {
      await clock.advance(pageMs);
      call.signal.throwIfAborted();
      call.onPage?.();
    }
    return direct.members(address, call);
  };
  const convergence = (): Promise<never> => Promise.reject(new Error('busy'));
  const slow = { ...operator, convergence, members };
  return { network, operator: slow };
}

const pages = (count: number): number[] => Array.from({ length: count }, () => 500);
const at = ['--join', 'node-1:1'];

for (const command of ['status', 'top', 'members', 'links']) {
  test(`${command} waits while the pages arrive`, async (t) => {
    const { stderr, stdout } = await run(paging(t, pages(43)), [command, ...at], (_text, end) => {
      end();
    });
    assert.match(stdout, /elector-a/, stderr);
  });
}

for (const [what, pagesMs, ...flags] of [
  ['at an explicit --timeout', pages(5), '--timeout', '2s'],
  ['if one page takes too long', [500, 2_500]],
  ['if the pages do not end', pages(70)],
] as const) {
  test(`status gives up ${what}`, async (t) => {
    const { code, stderr } = await run(paging(t, pagesMs), ['status', ...at, ...flags]);
    assert.equal(code, exitCodes.unavailable, stderr);
  });
}

test('doctor follows the same rule for each member', async (t) => {
  for (const [expected, pagesMs, ...flags] of [
    [/^ok +member/m, pages(43)],
    [/^WRONG +member .* within 3/m, pages(7), '--timeout', '3s'],
    [/^WRONG +member .* within 3/m, [500, 3_500]],
    [/^WRONG +member .* within 3/m, pages(70)],
  ] as const) {
    const { stdout } = await run(paging(t, pagesMs), ['doctor', ...at, ...flags]);
    assert.match(stdout, expected);
    t.mock.reset();
  }
});

test("P5.7: pages do not extend the library's timeoutMs", async (t) => {
  const { network, operator } = paging(t, pages(5));
  const transport = { ...network.transport(), ...operator };
  await using client = createClient({ seeds: ['node-1:1'], election: 'payments', transport });
  await assert.rejects(client.listMembers({ timeoutMs: 2_000 }), { code: 'DEADLINE_EXCEEDED' });
});
