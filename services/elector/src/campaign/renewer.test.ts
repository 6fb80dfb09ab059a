/** Unit tests of `Renewer`, with a lease TTL of 3 s. Each test decides when and how each renewal is answered. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseElectionName } from '@herald/core';
import { ElectorError } from '../errors.ts';
import type { CallLimits } from '../etcd/session.ts';
import { Lease } from '../term/lease.ts';
import { Ticket } from '../term/ticket.ts';
import { JumpingClock } from '../test-support/jumping-clock.ts';
import { candidateKey } from '../candidates/candidate.ts';
import { ownKeysOf, type OwnKeys } from '../candidates/own-keys.ts';
import { Renewer } from './renewer.ts';

const [leaseId, epoch] = [1n, 7n];
const ignore = (): void => undefined;
const unreachable = new ElectorError('ETCD_UNREACHABLE', 'refused');

interface Answer {
  readonly revision?: bigint;
  readonly raftTerm?: string;
  readonly hasKeys?: boolean;
}

/** A renewal that has been sent. */
interface Sent {
  readonly atMs: number;
  /** The previous read, which this renewal may use as the base of an incremental read. */
  readonly last: OwnKeys | undefined;
  readonly answer: (answer?: Answer) => Promise<void>;
  readonly fail: (error: Error) => Promise<void>;
}

/** @param phases The ticket's phase in each election. */
function start(...phases: readonly ('entering' | 'waiting' | 'leading' | 'none')[]) {
  const clock = new JumpingClock();
  const lease = new Lease({ leaseId, ttlMs: 3_000 }, 0, clock);
  const sent: Sent[] = [];
  const seen = {
    failures: [] as string[],
    publishedAtMs: [] as number[],
    untilMs: [] as number[],
    raftTerm: '',
  };
  const campaigns = phases.map((phase, at) => {
    const ticket = phase === 'none' ? undefined : new Ticket(lease, ignore);
    if (phase !== 'entering') ticket?.enter(0, epoch);
    if (phase === 'leading') ticket?.lead();
    const publishRenewal = () => seen.publishedAtMs.push(clock.nowMs());
    return {
      election: parseElectionName(`e${at}`),
      ticket,
      publishRenewal,
      value: { repair: ignore },
    };
  });
  const keysOf = ({ revision = 9n, raftTerm = '2', hasKeys = true }: Answer = {}): OwnKeys => {
    const keys = (hasKeys ? campaigns : []).map(({ election }) => {
      return {
        key: candidateKey('c', election, leaseId),
        createRevision: epoch,
        modRevision: epoch,
      };
    });
    return ownKeysOf(leaseId, {
      clusterId: '1',
      markKey: undefined,
      raftTerm,
      revision,
      keys,
      count: keys.length,
    });
  };
  const settle = (act: () => void): Promise<void> => {
    act();
    return clock.advance(0);
  };
  const readOwnKeys = (_: bigint, last: OwnKeys | undefined) =>
    new Promise<OwnKeys>((resolve, reject) => {
      sent.push({
        atMs: clock.nowMs(),
        last,
        answer: (answer) => settle(() => resolve(keysOf(answer))),
        fail: (error) => settle(() => reject(error)),
      });
    });
  const renew = (_: bigint, { timeoutMs }: CallLimits, knownTerm: string) => {
    assert.equal(timeoutMs, 3_000, 'P15.1: an answer counts until the deadline');
    seen.raftTerm = knownTerm;
    return Promise.resolve({ raftTerm: '0', ttlMs: 3_000 });
  };
  const onFailure = ({ code }: ElectorError) => seen.failures.push(code);
  const parts = { campaigns, reader: { readOwnKeys }, onRenewed: ignore, onFailure };
  const renewer = new Renewer(
    lease,
    parts as never,
    {
      clock,
      clusterPath: 'c',
      etcd: { renew },
      leaseObserver: { keep: (_: bigint, untilMs: number) => seen.untilMs.push(untilMs) },
      logger: { warn: ignore },
      meter: { renewed: ignore, renewedLate: ignore },
    } as never,
  );
  const running = renewer.run();
  /** Waits for the next renewal. */
  const next = async (): Promise<Sent> => {
    const count = sent.length;
    while (sent.length === count && lease.isHeld()) await clock.advance(250);
    assert.ok(sent[count] !== undefined, 'a renewal is sent');
    return sent[count];
  };
  return { campaigns, clock, lease, next, renewer, running, seen, sent };
}

test('P6.1: an elector renews twice as often if it leads at least half of its elections', async () => {
  for (const [phases, expected] of [
    [['leading'], [500, 1_000]],
    [
      ['leading', 'none'],
      [500, 1_000],
    ],
    [
      ['leading', 'waiting', 'waiting'],
      [1_000, 2_000],
    ],
  ] as const) {
    const { next, sent } = start(...phases);
    while (sent.length < 2) await (await next()).answer();
    assert.deepEqual(
      sent.map(({ atMs }) => atMs),
      expected,
    );
  }
});

test('P15.1: a standby shortens its renewal interval while a renewal is pending, and further after a failure', async () => {
  const { next, sent } = start('waiting');
  await next();
  await (await next()).fail(unreachable);
  await next();
  assert.deepEqual(
    sent.map(({ atMs }) => atMs),
    [1_000, 1_500, 1_750],
  );
});

test('every renewal notifies the lease observer, and every second renewal republishes the leader record', async () => {
  const { next, seen, sent } = start('leading');
  while (sent.length < 4) await (await next()).answer();
  assert.deepEqual(seen.untilMs, [2_700, 3_200, 3_700, 4_200, 4_700]);
  assert.deepEqual(seen.publishedAtMs, [1_000, 2_000]);
});

test('P1.4: after a failed renewal, reads fetch all keys until a renewal succeeds', async () => {
  const { next, renewer, seen, sent } = start('leading');
  const isFailing = [renewer.isFailing];
  for (const error of [undefined, unreachable, undefined, undefined]) {
    const { answer, fail } = await next();
    await (error === undefined ? answer() : fail(error));
    isFailing.push(renewer.isFailing);
  }
  assert.deepEqual(isFailing, [false, false, true, false, false]);
  assert.deepEqual(
    sent.map(({ last }) => last?.revision),
    [undefined, 9n, undefined, 9n],
  );
  assert.deepEqual(seen.failures, ['ETCD_UNREACHABLE']);
});

test('P2.4: HISTORY_LOST is the only error reported from a renewal that a newer success has overtaken', async () => {
  const { next, seen } = start('leading');
  const [first, second, third] = [await next(), await next(), await next()];
  await third.answer();
  await first.fail(unreachable);
  await second.fail(new ElectorError('HISTORY_LOST', 'restored'));
  assert.deepEqual(seen.failures, ['HISTORY_LOST']);
});

test('the late success of an old renewal does not clear the failure of a newer renewal', async () => {
  const { next, renewer } = start('leading');
  const [first, second, third] = [await next(), await next(), await next()];
  await second.answer();
  await third.fail(unreachable);
  await first.answer();
  assert.ok(renewer.isFailing);
});

test('P15.4: unanswered renewals are reported as ETCD_TIMEOUT when the lease is close to expiring', async () => {
  const { clock, lease, renewer, running, seen, sent } = start('leading');
  await clock.advance(1_999);
  assert.deepEqual(seen.failures, []);
  await clock.advance(1);
  assert.deepEqual([seen.failures, renewer.isFailing], [['ETCD_TIMEOUT'], true]);
  assert.equal(await clock.runUntil(running), 2_700);
  const count = seen.failures.length;
  await sent[0]!.fail(unreachable);
  await sent[1]!.answer({ raftTerm: '3' });
  assert.deepEqual([lease.ending, renewer.isFailing], ['deadline', false]);
  assert.deepEqual([seen.failures.length, seen.untilMs, sent.length], [count, [2_700], 5]);
});

test('P1.4: the read with the highest revision decides whether a candidate key is gone, in any response order', async () => {
  const { campaigns, next, renewer } = start('entering');
  const ticket = campaigns[0]!.ticket!;
  await (await next()).answer({ revision: 5n, hasKeys: false });
  const [first, second] = [await next(), await next()];
  await second.answer({ revision: 9n, hasKeys: false });
  await first.answer({ revision: 6n, hasKeys: false });
  assert.equal(ticket.phase, 'entering');
  ticket.enter(0, epoch);
  renewer.endLostTickets();
  assert.equal(ticket.ending, 'key-lost');
});

test('P1.4: renewing one lease does not end a candidacy on another lease', async () => {
  const { campaigns, clock, next } = start('none');
  const ticket = new Ticket(new Lease({ leaseId: 2n, ttlMs: 3_000 }, 0, clock), ignore);
  ticket.enter(0, epoch);
  campaigns[0]!.ticket = ticket;
  await (await next()).answer({ hasKeys: false });
  assert.equal(ticket.phase, 'waiting');
});

test('P15.2: only an increase of the Raft term triggers an immediate renewal', async () => {
  const { next, seen, sent } = start('leading');
  await (await next()).answer({ raftTerm: '2' });
  const [first, second] = [await next(), await next()];
  await second.answer({ raftTerm: '3' });
  await first.answer({ raftTerm: '2' });
  await next();
  assert.deepEqual(
    sent.map(({ atMs }) => atMs),
    [500, 1_000, 1_500, 1_500, 2_000],
  );
  assert.equal(seen.raftTerm, '3');
});

test('inProgress resolves when the renewal is answered, the next renewal is sent, or the lease ends', async () => {
  for (const [end, expectedMs] of [
    [({ sent }) => sent[0]!.answer(), 1_000],
    [() => undefined, 1_500],
    [({ lease }) => lease.end('closing'), 1_000],
  ] as [(scene: ReturnType<typeof start>) => unknown, number][]) {
    const scene = start('waiting');
    const { clock, lease, next, renewer } = scene;
    const idle = renewer.inProgress;
    await next();
    const waiting = renewer.inProgress;
    assert.ok(idle === undefined && waiting !== undefined);
    await end(scene);
    assert.equal(await clock.runUntil(waiting), expectedMs);
    assert.equal(renewer.inProgress !== undefined, expectedMs === 1_500 && lease.isHeld());
  }
});

test('slow publishing of leader records neither blocks renewals nor runs twice at once', async () => {
  const { clock, next } = start('leading');
  await (await next()).answer();
  let finish = ignore;
  let rounds = 0;
  clock.inSlices = () => {
    rounds++;
    return new Promise((resolve) => (finish = resolve));
  };
  for (let beat = 0; beat < 4; beat++) await (await next()).answer();
  assert.equal(rounds, 1);
  finish();
  await (await next()).answer();
  assert.equal(rounds, 2);
});
