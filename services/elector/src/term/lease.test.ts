import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { ElectorClock, processClock } from '../time/clock.ts';
import { pace } from '../config.ts';
import { Lease } from './lease.ts';
import { Ticket } from './ticket.ts';

const epoch = 7n;

/** A clock whose time is set by the test, but whose timers are real. */
class SettableClock extends ElectorClock {
  atMs = 0;
  nowMs = () => this.atMs;
  dayMs = () => this.atMs;
  startTimer = (delayMs: number, then: () => void) => processClock.startTimer(delayMs, then);
}

function newLease(t: TestContext | undefined, ttlMs = 3_000) {
  const clock = new SettableClock();
  const ends: string[] = [];
  const lease = new Lease({ leaseId: 0xabcn, ttlMs }, 0, clock);
  const newTicket = () =>
    new Ticket(lease, (_, reason, before) => ends.push(`${before}: ${reason}`));
  t?.after(() => {
    lease.end('closing');
  });
  return { lease, ticket: newTicket(), newTicket, clock, ends };
}

test('the safety margin is a tenth of the lease TTL, clamped between 100 ms and 1 s', () => {
  assert.deepEqual([500, 2_000, 60_000].map(pace.marginMs), [100, 200, 1_000]);
});

test('P1.1: isLeader() is true from lead() until the clock reaches the lease deadline', (t) => {
  const { ticket, clock, ends } = newLease(t);
  ticket.enter(0, epoch);
  assert.equal(ticket.isLeader(), false);
  assert.ok(ticket.lead());
  clock.atMs = 2_699;
  assert.ok(ticket.isLeader());
  clock.atMs = 2_700;
  // No timer has fired. The call itself ends the ticket, and aborts its signal.
  assert.equal(ticket.isLeader(), false);
  assert.ok(ticket.signal.aborted);
  assert.deepEqual(ends, ['leading: own deadline passed without a renewal']);
});

test('a getter reports a passed deadline without ending the ticket, and the deadline stays the cause', (t) => {
  const { lease, ticket, clock, ends } = newLease(t);
  ticket.enter(0, epoch);
  ticket.lead();
  clock.atMs = 2_700;
  assert.deepEqual([lease.isValid, ticket.isLeading, ends], [false, false, []]);
  ticket.end('closing');
  assert.deepEqual(ends, ['leading: own deadline passed without a renewal']);
});

test('P1.1: once isLeader() is false it stays false, even if a renewal arrives late', (t) => {
  const { lease, ticket, clock, ends } = newLease(t);
  ticket.enter(0, epoch);
  ticket.lead();
  clock.atMs = 2_701;
  assert.equal(lease.renewed({ sentAtMs: 2_600, ttlMs: 3_000 }), false);
  clock.atMs = 100;
  assert.deepEqual([ticket.isLeader(), ticket.lead(), ends.length], [false, false, 1]);
});

test('P1.1: a candidate cannot start leading after the lease deadline', (t) => {
  const { ticket, clock, ends } = newLease(t);
  ticket.enter(0, epoch);
  clock.atMs = 2_700;
  assert.equal(ticket.lead(), false);
  assert.deepEqual(ends, ['waiting: own deadline passed without a renewal']);
});

test('P4.3: validityMs() returns the time left on the lease', (t) => {
  const { lease, clock } = newLease(t);
  clock.atMs = 1_200;
  assert.equal(lease.validityMs(), 1_800);
  lease.renewed({ sentAtMs: 1_000, ttlMs: 3_000 });
  assert.equal(lease.validityMs(), 2_800);
});

test('a late response to an older renewal does not move the lease deadline back', (t) => {
  const { lease } = newLease(t);
  assert.ok(lease.renewed({ sentAtMs: 1_000, ttlMs: 3_000 }));
  assert.ok(lease.renewed({ sentAtMs: 500, ttlMs: 3_000 }));
  assert.deepEqual([lease.untilMs, lease.renewedAtMs], [3_700, 1_000]);
});

test('calling Ticket.end() twice keeps the first reason', () => {
  const { ticket, lease, ends } = newLease(undefined);
  ticket.end('stepped-down', 'asked');
  lease.end('lease-lost');
  assert.deepEqual(ends, ['entering: stepped down: asked']);
  assert.match((ticket.signal.reason as Error).message, /stepped down: asked/);
});

test('P1.1: Ticket.lead() fails before the candidate key exists, and after end()', (t) => {
  const { ticket, lease, ends } = newLease(t);
  assert.deepEqual([ticket.epoch, ticket.lead()], [0n, false]);
  ticket.enter(0, epoch);
  ticket.end('key-lost');
  ticket.end('closing');
  assert.deepEqual([ticket.lead(), ticket.ending, ends.length], [false, 'key-lost', 1]);
  assert.equal((ticket.signal.reason as { code: string }).code, 'LEADERSHIP_ENDED');
  assert.throws(() => ticket.enter(0, epoch));
  lease.end('lease-lost');
  lease.end('closing');
  assert.deepEqual([lease.ending, lease.signal.aborted], ['lease-lost', true]);
  assert.throws(() => new Ticket(lease, () => undefined));
});

test('P2: a late etcd response does not lower Ticket.version', (t) => {
  const { ticket } = newLease(t);
  ticket.enter(0, epoch);
  for (const sequence of [9n, 8n]) ticket.changed(sequence);
  assert.equal(ticket.version.sequence, 9n);
});

test('P16: a Ticket reports the duration and the end cause of its leadership', (t) => {
  const { clock, lease, newTicket, ticket } = newLease(t);
  ticket.enter(0, epoch);
  clock.atMs = 100;
  ticket.lead();
  clock.atMs = 350;
  assert.deepEqual([ticket.ledForMs(), newTicket().ledForMs()], [250, 0]);
  lease.whyLate = () => ({ code: 'blocked' });
  for (const [ending, code] of [
    ['deadline', 'blocked'],
    ['key-stays', 'etcd-refused'],
    ['reads-fail', 'etcd-unreachable'],
    ['lineage-lost', 'etcd-restored'],
    ['lineage-raised', 'etcd-restored'],
    ['succeeded', 'revoked'],
    ['unhealthy', 'failed-check'],
    ['paused', 'pause'],
  ] as const) {
    const ticket = newTicket();
    ticket.end(ending);
    assert.equal(ticket.cause?.code, code);
  }
});

test('candidacies that share a lease end independently, unless the lease itself ends', (t) => {
  const { lease, ticket, newTicket, ends } = newLease(t);
  const [other, another] = [newTicket(), newTicket()];
  other.end('unhealthy');
  assert.deepEqual([...lease.tickets], [ticket, another]);
  lease.end('lease-lost');
  assert.equal(lease.tickets.size, 0);
  const lost = 'entering: etcd no longer knows the lease';
  assert.deepEqual(ends, ['entering: unhealthy', lost, lost]);
});

test('the signal aborts at the deadline even if isLeader() is not called', async (t) => {
  const { ticket, clock } = newLease(t, 120);
  clock.atMs = 120;
  await new Promise((resolve) => {
    ticket.signal.addEventListener('abort', resolve);
  });
  assert.equal(ticket.ending, 'deadline');
});

test("P1.2: the local deadline is never later than the lease's expiry in etcd, with up to 10 % clock drift", async () => {
  // etcd starts the TTL no earlier than the holder sent the renewal, on a clock that runs up to 10 % faster. Every
  // renewal that reaches etcd before the lease expires succeeds, whatever its delay.
  const renewal = fc.record({ afterMs: fc.nat(900), delayMs: fc.nat(200) });
  const rate = fc.double({ min: 0.9, max: 1.1, noNaN: true });
  await fc.assert(
    fc.property(fc.array(renewal, { maxLength: 20 }), rate, (renewals, etcdRate) => {
      const ttlMs = 3_000;
      const { lease, clock } = newLease(undefined, ttlMs);
      let etcdEndsAtMs = ttlMs / etcdRate;
      for (const { afterMs, delayMs } of renewals) {
        const sentAtMs = clock.atMs + afterMs;
        const grantedAtMs = sentAtMs + delayMs / 2;
        if (grantedAtMs < etcdEndsAtMs) etcdEndsAtMs = grantedAtMs + ttlMs / etcdRate;
        clock.atMs = sentAtMs + delayMs;
        lease.renewed({ sentAtMs, ttlMs });
        assert.ok(lease.untilMs <= etcdEndsAtMs);
      }
      lease.end('closing');
    }),
  );
});
