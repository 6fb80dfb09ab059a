import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, type LeaderRecord } from '@herald/core';
import type { ClientOverOptions } from '../client.ts';
import { HeraldClientError } from '../errors.ts';
import { NotLeaderError } from '../call/work-failure.ts';
import type { LeaderResult } from '../leader/results.ts';
import {
  claim,
  electorOf,
  failureOf,
  fixture,
  revocable,
  vacancy,
  version,
  type Fixture,
} from '../test-support/fixture.ts';
import { clientLimits, defaults } from '../base/tuning.ts';
import type { WorkContext } from './work.ts';

const { lastAnswerMs } = defaults;

const seeds = ['a:1', 'b:1', 'c:1'];

/** Creates a client whose cluster lists the electors of all leaders in these tests as members. */
function start(options: Partial<ClientOverOptions> = {}): Fixture {
  const f = fixture(options);
  f.network.electors = Array.from({ length: 80 }, (_, epoch) => parseAddress(electorOf(epoch)));
  return f;
}

function hold(f: Fixture, record: LeaderRecord, age = 0): void {
  for (const seed of seeds) f.network.at(seed).hold(record, age);
}

/** A refusal that carries `record`. */
function refusal(record: LeaderRecord): NotLeaderError {
  const sealed = { record, bytes: new Uint8Array(), keyId: '', signature: new Uint8Array() };
  return new NotLeaderError('not here', { known: { sealed, ageMs: 0, hops: 0 } });
}

/** Leader 7 refuses the connection. */
function refused(): Error {
  return Object.assign(new Error('connect ECONNREFUSED leader-7:80'), {
    code: 'ECONNREFUSED',
    syscall: 'connect',
  });
}

function reset(): Error {
  return Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET', syscall: 'read' });
}

/** Rejects with `signal.reason` when `signal` aborts. */
function untilAborted(signal: AbortSignal): Promise<never> {
  return new Promise((_resolve, reject) => {
    signal.addEventListener('abort', () => {
      reject(signal.reason as Error);
    });
  });
}

test("the withLeader callback receives the leader, an abort signal and Herald's headers", async () => {
  await using f = start();
  hold(f, claim(7));
  const done = await f.client.withLeader(async (leader, { attempt, headers, signal }) => ({
    leader,
    attempt,
    headers,
    isAborted: signal.aborted,
  }));
  assert.equal(done.leader.address, 'leader-7:80');
  assert.equal(done.attempt, 1);
  assert.equal(done.isAborted, false);
  assert.deepEqual(
    done.leader.attempts.map(({ what }) => what),
    ['lookup'],
    'how the leader was found, and nothing of what came later',
  );
  assert.deepEqual(done.headers, {
    'herald-election': 'payments',
    'herald-lineage': '0',
    'herald-epoch': '7',
    'herald-run': done.headers['herald-run'],
  });
  assert.equal(f.client.stats().runs, 1);
  assert.equal(f.client.stats().repeats, 0);
  await f.client.close();
  assert.equal(f.clock.pendingTimers, 0);
});

test('errors of the work itself are rethrown unchanged', async () => {
  await using f = start();
  hold(f, claim(7));
  const own = new RangeError('no funds');
  for (const idempotent of [false, true]) {
    await assert.rejects(
      f.client.withLeader(
        () => {
          throw own;
        },
        { idempotent },
      ),
      (error) => error === own,
    );
  }
  assert.equal(f.client.stats().runs, 2);
});

test('P5: withLeader follows a newer record in a refusal at once, and counts a redirect', async () => {
  await using f = start();
  hold(f, claim(7));
  const visited: string[] = [];
  const epoch = await f.client.withLeader(async (leader) => {
    visited.push(leader.address);
    if (leader.epoch === 7n) throw refusal(claim(9));
    return leader.epoch;
  });
  assert.equal(epoch, 9n);
  assert.deepEqual(visited, ['leader-7:80', 'leader-9:80']);
  assert.equal(f.clock.nowMs(), 0);
  assert.equal(f.client.stats().redirects, 1);
  assert.equal(f.client.leader?.source.via, 'refusal');
});

test('P5: if refusals carry no newer record, withLeader retries with back-off and then fails with NOT_LEADER', async () => {
  const hints = [
    refusal(claim(7)),
    refusal(claim(7, { renewal: 9, validityMs: 60_000 })),
    refusal(claim(5)),
  ];
  for (const hint of [...hints, new NotLeaderError()]) {
    await using f = start();
    hold(f, claim(7, { validityMs: 60_000 }));
    let runs = 0;
    const call = failureOf(
      f.client.withLeader(
        async () => {
          runs++;
          throw hint;
        },
        { timeoutMs: 3_000 },
      ),
    );
    await f.clock.advance(3_000);
    const error = await call;
    assert.equal(error.code, 'NOT_LEADER');
    assert.equal(error.cause, hint);
    assert.equal(error.redirects, 0);
    assert.equal(error.mayHaveRun, false);
    assert.match(error.message, /leader-7:80 is known as the leader of payments, but refuses/);
    assert.ok(runs > 3 && runs < 60, `${String(runs)} runs in 3 s`);
    assert.ok(
      error.attempts.some(({ outcome, what }) => what === 'work' && outcome === 'not-leading'),
    );
  }
});

test('withLeader waits for the retryAfterMs of a refusal', async () => {
  await using f = start({ backoffBaseMs: 20, backoffCapMs: 500 });
  hold(f, claim(7, { validityMs: 60_000 }));
  const atMs: number[] = [];
  const call = f.client.withLeader(async () => {
    atMs.push(f.clock.nowMs());
    if (atMs.length === 1) throw new NotLeaderError('later', { retryAfterMs: 300 });
    return 'done';
  });
  await f.clock.advance(600);
  assert.equal(await call, 'done');
  assert.ok((atMs[1] ?? 0) >= 300, `came back after ${String(atMs[1])} ms`);
});

test('an epoch in a NOT_LEADER refusal is a hint for lookups, not a required minimum', async () => {
  await using f = start({ seeds: ['a:1'] });
  f.network.at('a:1').hold(claim(7, { validityMs: 60_000 }));
  const refuse = new NotLeaderError('not here', { epoch: '1000000' });
  const call = f.client.withLeader(async ({ epoch }) => {
    if (epoch === 7n) throw refuse;
    return epoch;
  });
  await f.clock.advance(200);
  const asked = f.network.questions.findLast(({ what }) => what === 'lookup')?.version?.epoch;
  assert.equal(asked, 1_000_000n);
  f.network.at('a:1').hold(claim(9));
  await f.clock.advance(1_100);
  assert.equal(await call, 9n, 'a leader below the epoch that was named is a leader');
});

test('readFailure may return an epoch as a string, which must be numeric', async () => {
  const rest = { election: undefined, known: undefined, retryAfterMs: 0 };
  const readFailure = (thrown: unknown) =>
    typeof thrown === 'string'
      ? ({ kind: 'not-leader', epoch: thrown, ...rest } as const)
      : undefined;
  await using f = start({ seeds: ['a:1'], readFailure });
  f.network.at('a:1').hold(claim(7, { validityMs: 60_000 }));
  const call = f.client.withLeader(({ epoch }) => {
    // eslint-disable-next-line @typescript-eslint/only-throw-error -- as some libraries do
    if (epoch === 7n) throw '10';
    return epoch;
  });
  await f.clock.advance(200);
  const asked = f.network.questions.findLast(({ endpoint }) => endpoint === 'a:1');
  assert.equal(asked?.version?.epoch, 10n);
  f.network.at('a:1').hold(claim(10));
  await f.clock.advance(1_100);
  assert.equal(await call, 10n);
  const noEpoch = f.client.withLeader(() => {
    // eslint-disable-next-line @typescript-eslint/only-throw-error
    throw 'ten';
  });
  const error = await failureOf(noEpoch);
  assert.equal(error.code, 'INVALID_ARGUMENT');
  assert.match(error.message, /^epoch: must be a whole number .*, got "ten"$/);
});

test('P5: withLeader follows five redirects without delay, and then backs off', async () => {
  await using f = start();
  hold(f, claim(1));
  let runs = 0;
  const call = failureOf(
    f.client.withLeader(
      async ({ epoch }) => {
        runs++;
        throw refusal(claim(Number(epoch) + 1));
      },
      { timeoutMs: 2_000 },
    ),
  );
  await f.clock.advance(0);
  assert.equal(runs, clientLimits.redirectsMax + 1);
  await f.clock.advance(2_000);
  const error = await call;
  assert.equal(error.code, 'NOT_LEADER');
  assert.equal(error.redirects, clientLimits.redirectsMax);
  assert.ok(runs < 60, `${String(runs)} runs in 2 s`);
});

test('P5: work that was never sent is repeated at the successor, idempotent or not', async () => {
  await using f = start();
  hold(f, claim(7));
  const call = f.client.withLeader(async ({ epoch }) => {
    if (epoch === 7n) throw refused();
    return epoch;
  });
  await f.clock.advance(400);
  hold(f, vacancy(7));
  await f.clock.advance(400);
  hold(f, claim(9));
  await f.clock.advance(600);
  assert.equal(await call, 9n);
  assert.ok(f.client.stats().repeats > 1);
});

test('P5: if the leader refuses connections, the call fails with UNREACHABLE and mayHaveRun false', async () => {
  await using f = start();
  hold(f, claim(7, { validityMs: 60_000 }));
  const cause = refused();
  const call = failureOf(
    f.client.withLeader(async () => Promise.reject(cause), { timeoutMs: 1_000, idempotent: true }),
  );
  await f.clock.advance(1_000);
  const error = await call;
  assert.equal(error.code, 'UNREACHABLE');
  assert.equal(error.cause, cause);
  assert.equal(error.mayHaveRun, false);
  assert.match(error.message, /leader-7:80 \(unreachable\).*ECONNREFUSED/);
});

test('P5: a lost connection fails non-idempotent work with UNREACHABLE, while idempotent work is retried', async () => {
  await using f = start();
  hold(f, claim(7));
  const cause = reset();
  const error = await failureOf(f.client.withLeader(async () => Promise.reject(cause)));
  assert.equal(error.code, 'UNREACHABLE');
  assert.equal(error.cause, cause);
  assert.equal(error.mayHaveRun, true);
  assert.match(error.message, /may have run and is not declared idempotent/);
  assert.equal(f.client.stats().runs, 1);

  const call = f.client.withLeader(
    async (_leader, { attempt }) => (attempt < 3 ? Promise.reject(reset()) : attempt),
    { idempotent: true },
  );
  await f.clock.advance(1_000);
  assert.equal(await call, 3);
});

test('P5: mayHaveRun is true if an earlier attempt lost its connection', async () => {
  await using f = start();
  hold(f, claim(7, { validityMs: 60_000 }));
  const call = failureOf(
    f.client.withLeader(
      async (_leader, { attempt }) => Promise.reject(attempt === 1 ? reset() : refused()),
      { idempotent: true, timeoutMs: 500 },
    ),
  );
  await f.clock.advance(500);
  assert.equal((await call).mayHaveRun, true);
});

/** Starts `work` at leader 7, and publishes `successor` a second later. The client receives it through its watch. */
async function overtake(
  f: Fixture,
  work: (leader: LeaderResult, context: WorkContext) => Promise<string>,
  idempotent: boolean,
  successor: LeaderRecord = claim(9),
): Promise<string> {
  hold(f, claim(7, { validityMs: 60_000 }));
  const call = f.client.withLeader(work, { idempotent, lastAnswerMs });
  call.catch(() => undefined);
  await f.clock.advance(1_000);
  hold(f, successor);
  await f.clock.advance(idempotent ? 100 : 100 + lastAnswerMs);
  return call;
}

test("P12: the old leader's response or refusal is still used if it arrives just after the leader change", async () => {
  for (const isRefused of [false, true]) {
    await using f = start();
    const work = async ({ epoch }: LeaderResult, { signal }: WorkContext): Promise<string> => {
      if (epoch === 9n) return 'done at 9';
      await new Promise<void>((resolve) => void f.clock.startTimer(1_300, resolve));
      signal.throwIfAborted();
      if (isRefused) throw new NotLeaderError();
      return 'done at 7';
    };
    assert.equal(await overtake(f, work, false), isRefused ? 'done at 9' : 'done at 7');
  }
});

test('P5: after a leader change, idempotent work is retried and other work fails with ABORTED', async () => {
  const work = async ({ epoch }: LeaderResult, { signal }: WorkContext): Promise<string> =>
    epoch === 7n ? untilAborted(signal) : `done at ${String(epoch)}`;
  {
    await using f = start();
    assert.equal(await overtake(f, work, true), 'done at 9');
  }
  {
    await using f = start();
    const error = await failureOf(overtake(f, work, false));
    assert.equal(error.code, 'ABORTED');
    assert.equal(error.mayHaveRun, true);
    assert.match(error.message, /leader-7:80 \(epoch 7\) was overtaken during the work/);
    assert.match(String(error.cause), /was overtaken by epoch 9/);
  }
});

test("the work's signal aborts when the leader resigns, but not when it renews or updates its record", async () => {
  const work = async (_leader: LeaderResult, { signal }: WorkContext): Promise<string> =>
    untilAborted(signal);
  {
    await using f = start();
    const error = await failureOf(overtake(f, work, false, vacancy(7)));
    assert.equal(error.code, 'ABORTED');
    assert.match(String(error.cause), /has resigned/);
  }
  for (const successor of [claim(7, { renewal: 1 }), claim(7, { sequence: 8 })]) {
    await using f = start();
    const seen: boolean[] = [];
    const slow = async (_leader: LeaderResult, { signal }: WorkContext): Promise<string> => {
      await new Promise<void>((resolve) => void f.clock.startTimer(1_050, resolve));
      seen.push(signal.aborted);
      return 'done';
    };
    assert.equal(await overtake(f, slow, false, successor), 'done');
    assert.deepEqual(seen, [false]);
  }
});

test('work that returns or throws its own error after a leader change is not retried', async () => {
  const own = new RangeError('no funds');
  for (const end of ['returns', 'throws'] as const) {
    await using f = start();
    const work = async (_leader: LeaderResult, { signal }: WorkContext): Promise<string> => {
      await untilAborted(signal).catch(() => undefined);
      if (end === 'throws') throw own;
      return 'acknowledged';
    };
    const call = overtake(f, work, true);
    if (end === 'returns') assert.equal(await call, 'acknowledged');
    else await assert.rejects(call, (error) => error === own);
    assert.equal(f.client.stats().runs, 1);
  }
});

test("an AbortError is rethrown if the work's signal has not aborted", async () => {
  await using f = start();
  hold(f, claim(7));
  const own = new DOMException('my own signal', 'AbortError');
  await assert.rejects(
    f.client.withLeader(async () => Promise.reject(own), { idempotent: true }),
    (error) => error === own,
  );
});

test('P5: work that hangs ends with DEADLINE_EXCEEDED, and its signal aborts', async () => {
  await using f = start();
  hold(f, claim(7));
  const signals: AbortSignal[] = [];
  const call = failureOf(
    f.client.withLeader(
      async (_leader, context) => {
        signals.push(context.signal);
        return new Promise<never>(() => undefined);
      },
      { timeoutMs: 700 },
    ),
  );
  await f.clock.advance(699);
  assert.deepEqual(
    signals.map(({ aborted }) => aborted),
    [false],
  );
  await f.clock.advance(1);
  const error = await call;
  assert.equal(error.code, 'DEADLINE_EXCEEDED');
  assert.equal(error.mayHaveRun, true);
  assert.match(error.message, /the work at the leader of payments at leader-7:80 did not end/);
  assert.equal(signals[0]?.aborted, true);
  assert.equal(HeraldClientError.from(signals[0].reason).code, 'DEADLINE_EXCEEDED');
});

test("aborting the call or closing the client aborts the work's signal", async () => {
  const f = start();
  hold(f, claim(7));
  const signals: AbortSignal[] = [];
  const work = async (_leader: LeaderResult, { signal }: WorkContext): Promise<never> => {
    signals.push(signal);
    return new Promise<never>(() => undefined);
  };
  const controller = new AbortController();
  const aborted = failureOf(f.client.withLeader(work, { signal: controller.signal }));
  const closed = failureOf(f.client.withLeader(work));
  await f.clock.advance(10);
  const reason = new Error('enough');
  controller.abort(reason);
  assert.equal((await aborted).code, 'ABORTED');
  assert.equal((await aborted).cause, reason);
  assert.equal((await aborted).mayHaveRun, true);
  assert.equal(signals[0]?.reason, reason);
  await f.client.close();
  assert.equal((await closed).code, 'CLOSED');
  assert.ok(signals.every(({ aborted }) => aborted));
  assert.equal(f.clock.pendingTimers, 0);
  const late = await failureOf(f.client.withLeader(async () => 'never'));
  assert.equal(late.code, 'CLOSED');
});

test('context.signal is already aborted if the work first reads it after a leader change', async () => {
  await using f = start();
  const work = async (leader: LeaderResult, context: WorkContext): Promise<string> => {
    if (leader.epoch === 9n) return 'done at 9';
    await new Promise<void>((resolve) => void f.clock.startTimer(1_050, resolve));
    context.signal.throwIfAborted();
    return 'not aborted';
  };
  assert.equal(await overtake(f, work, true), 'done at 9');
});

test('with verify the elector is asked before each run', async () => {
  await using f = start();
  hold(f, claim(7, { validityMs: 60_000 }));
  f.network.at(electorOf(7)).hold(claim(7));
  f.network.at(electorOf(7)).leadsUntilMs = 60_000;
  let runs = 0;
  const call = f.client.withLeader(
    async ({ verified }) => {
      assert.equal(verified, true);
      if (++runs === 1) throw new NotLeaderError();
      return 'done';
    },
    { verify: true },
  );
  await f.clock.advance(600);
  assert.equal(await call, 'done');
  assert.equal(f.client.stats().confirms, 2);
});

test('P5: without a leader the work never runs, and the call ends with NO_LEADER', async () => {
  await using f = start();
  hold(f, vacancy(7));
  const call = failureOf(
    f.client.withLeader(async () => assert.fail('there is no leader'), { timeoutMs: 500 }),
  );
  await f.clock.advance(500);
  assert.equal((await call).code, 'NO_LEADER');
  assert.equal((await call).mayHaveRun, false);
});

test("the work's signal does not abort after the work has returned", async () => {
  await using f = start();
  hold(f, claim(7));
  f.client.follow(() => undefined);
  const work = (_: LeaderResult, context: WorkContext) => [context.signal, context.signal] as const;
  const [first, second] = await f.client.withLeader(work, { idempotent: true });
  hold(f, claim(9));
  await f.clock.advance(1_000);
  assert.deepEqual([first === second, first.aborted, f.client.leader?.epoch], [true, false, 9n]);
});

test('a new lineage counts as a leader change for running work, even if the epoch is the same', async () => {
  await using f = start();
  hold(f, claim(7));
  const call = f.client.withLeader(
    async (_, context) => {
      await untilAborted(context.signal).catch(() => undefined);
      return [context.headers['herald-lineage'], String(context.signal.reason)];
    },
    { idempotent: true },
  );
  await f.clock.advance(100);
  hold(f, { ...claim(7), version: version(7, 7, 0, 1) });
  await f.clock.advance(5_000);
  const [lineage, reason] = await call;
  assert.equal(lineage, '1');
  assert.match(reason!, /was overtaken by epoch 7/);
});

test("P7.4: running work is not aborted when the leader's record becomes untrusted", async () => {
  const { distrust, trust } = revocable();
  await using f = start({ trustedKeys: trust });
  hold(f, claim(7));
  const result = await f.client.withLeader((_, context) => {
    distrust();
    return [context.signal.aborted, context.headers['herald-epoch']];
  });
  assert.deepEqual(result, [false, '7']);
});

test('P5.3: work that fails with a cancellation after its leader was replaced ends with ABORTED', async () => {
  for (const cancellation of [
    new Error('cancelled by a library'),
    new DOMException('', 'AbortError'),
  ]) {
    await using f = start();
    hold(f, claim(7));
    const work = (_: LeaderResult, { signal }: WorkContext) =>
      untilAborted(signal).catch(() => Promise.reject(cancellation));
    const failure = failureOf(f.client.withLeader(work, { lastAnswerMs }));
    await f.clock.advance(100);
    hold(f, claim(9));
    await f.clock.advance(lastAnswerMs + 1_000);
    const { attempts, code } = await failure;
    assert.deepEqual([code, attempts.at(-1)?.outcome], ['ABORTED', 'overtaken']);
  }
});

test('P5.3: an overloaded leader gets a retry only for idempotent work, and only after retryAfterMs', async () => {
  for (const [idempotent, expectedMs] of [
    [true, [0, 2_000]],
    [false, [0]],
  ] as const) {
    await using f = start({ readFailure: () => ({ kind: 'busy', retryAfterMs: 2_000 }) });
    hold(f, claim(7));
    const [busy, ranAtMs] = [new Error('busy'), [] as number[]];
    const work = (): void => {
      if (ranAtMs.push(f.clock.nowMs()) === 1) throw busy;
    };
    const call = f.client.withLeader(work, { idempotent }).catch((error: unknown) => error);
    await f.clock.advance(2_000);
    assert.deepEqual([await call, ranAtMs], [idempotent ? undefined : busy, expectedMs]);
  }
});

test('P5: the back-off after NOT_LEADER continues when a renewal or a vacancy record arrives', async () => {
  for (const update of [claim(7, { renewal: 1 }), vacancy(7)]) {
    await using f = start({ backoffCapMs: 400 });
    hold(f, claim(7));
    const call = f.client.withLeader(({ epoch, redirects, retries }, { attempt }) => {
      if (attempt > 1) return { atMs: f.clock.nowMs(), epoch, redirects, hasRetried: retries > 0 };
      throw new NotLeaderError('stopping', { retryAfterMs: 400 });
    });
    await f.clock.advance(100);
    hold(f, update);
    await f.clock.advance(100);
    hold(f, claim(9));
    await f.clock.advance(1_000);
    assert.deepEqual(await call, { atMs: 200, epoch: 9n, redirects: 0, hasRetried: true });
  }
});

test('P5.9: a client without a watch retries at the same leader if NOT_LEADER reported no newer epoch', async () => {
  await using f = start({ seeds: ['a:1'] });
  hold(f, claim(7));
  await f.client.getLeader();
  f.network.at('a:1').behaviour = 'refuses';
  f.network.at('a:1').dropWatches();
  const call = f.client.withLeader(
    (_, { attempt }) => {
      if (attempt < 3) throw new NotLeaderError('starting', { epoch: 7n });
      return attempt;
    },
    { timeoutMs: 2_000 },
  );
  await f.clock.advance(2_000);
  assert.equal(await call, 3);
});

test('context.signal starts out aborted if client.hear has already reported a new leader', async () => {
  await using f = start({ seeds });
  hold(f, claim(7));
  const aborted: boolean[] = [];
  const call = f.client.withLeader(
    async (_, context) => {
      if (context.attempt === 1)
        f.client.hear({ carried: refusal(claim(9)).known!, endpoint: 'a:1', roundTripMs: 1 });
      aborted.push(context.signal.aborted);
    },
    { idempotent: true },
  );
  await f.clock.advance(100);
  await call;
  assert.deepEqual(aborted, [true]);
});
