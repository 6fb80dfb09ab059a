/** The elector's gRPC API, with a real member and a real etcd. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  credentials,
  makeClientConstructor,
  status,
  type Client,
  type ServiceError,
} from '@grpc/grpc-js';
import { parseElectionName } from '@herald/core';
import { createLogger } from '@herald/program/log';
import { eventually, patienceMs, startEtcd, type EtcdServer } from '@herald/testbed';
import {
  channelOptions,
  ElectorClient,
  NodeClient,
  type ConfirmRequest,
  type ConfirmResponse,
  type LeaderAnswer,
  type StatusResponse,
  type StepDownResponse,
} from '@herald/wire';
import { service as healthService } from 'grpc-health-check';
import { runtimeOf } from './candidacy.ts';
import { createElector } from './create-elector.ts';
import type { ElectorOptions } from './options/options.ts';
import type { Elector } from './elector.ts';
import { compareTokens, fence } from './guard/fence.ts';
import { leaderGuard } from './guard/leader-guard.ts';

const election = parseElectionName('payments');
let etcd: EtcdServer;

before(async () => {
  etcd = await startEtcd();
});
after(async () => {
  await etcd[Symbol.asyncDispose]();
});

let prefixCount = 0;
const newPrefix = (): string => `service-${++prefixCount}`;

function start(id: string, prefix: string, more: Partial<ElectorOptions> = {}): Promise<Elector> {
  return createElector({
    id,
    prefix,
    cluster: 'test',
    insecure: true,
    handleSignals: false,
    etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
    listen: '127.0.0.1:0',
    elections: { [election]: `127.0.0.1:${id.charCodeAt(0)}` },
    // Longer than any test waits, so no successor leads because a lease expired.
    ttlSeconds: 60,
    ...more,
  });
}

/** Calls one method, and closes the client. */
async function ask<Response>(
  address: string,
  call: (client: ElectorClient, done: (error: ServiceError | null, r?: Response) => void) => void,
): Promise<Response> {
  const client = new ElectorClient(address, credentials.createInsecure(), channelOptions.query);
  try {
    return await new Promise<Response>((resolve, reject) => {
      call(client, (error, response) => {
        if (error !== null || response === undefined) reject(error ?? new Error('no answer'));
        else resolve(response);
      });
    });
  } finally {
    client.close();
  }
}

const confirm = (address: string, request: ConfirmRequest): Promise<ConfirmResponse> =>
  ask(address, (client, done) => client.confirm(request, done));
const stepDown = (address: string, reason: string): Promise<StepDownResponse> =>
  ask(address, (client, done) => client.stepDown({ election, reason }, done));
const statusOf = (address: string): Promise<StatusResponse> =>
  ask(address, (client, done) => client.status({ election: undefined }, done));

test('Confirm returns leading: true only from the leader, and only if the caller knows no newer epoch', async () => {
  const prefix = newPrefix();
  await using a = await start('a', prefix);
  await eventually('a leads', () => a.election(election).isLeader());
  await using b = await start('b', prefix, { join: [a.address] });
  const yes = await confirm(a.address, { election, version: undefined });
  assert.equal(yes.leading, true);
  assert.equal(yes.electorId, 'a');
  assert.ok(yes.leadingForMs > 0 && yes.leadingForMs < 60_000);
  assert.equal(yes.retryAfterMs, 0);
  const record = yes.best.carried?.sealed.record;
  assert.ok(record?.kind === 'leader');
  assert.equal(record.leader.address, '127.0.0.1:97');
  assert.equal(record.leader.electorAddress, a.address);

  const sameRenewed = { ...record.version, renewal: record.version.renewal + 1_000 };
  assert.equal((await confirm(a.address, { election, version: sameRenewed })).leading, true);
  const newer = { ...record.version, epoch: record.version.epoch + 1n };
  const no = await confirm(a.address, { election, version: newer });
  assert.equal(no.leading, false);
  assert.equal(no.leadingForMs, 0);
  assert.ok(no.best.behind);
  assert.ok(no.retryAfterMs > 0, 'the record names the one that was asked');

  const other = await eventually('b knows a', async () => {
    const answer = await confirm(b.address, { election, version: undefined });
    return answer.best.status === 'current' && answer;
  });
  assert.equal(other.leading, false);
  assert.equal(other.retryAfterMs, 0, 'a can be asked at once');
  const { carried } = other.best;
  assert.ok(carried?.sealed.record.kind === 'leader');
  assert.equal(carried.sealed.record.leader.id, 'a');
});

test("administrative calls are logged with the caller's identity", async () => {
  const lines: Record<string, unknown>[] = [];
  const destination = {
    write: (line: string) => void lines.push(JSON.parse(line) as Record<string, unknown>),
  };
  const logger = createLogger({ name: 'test', level: 'info', destination });
  await using a = await start('a', newPrefix(), { logger });
  await eventually('a leads', () => a.election(election).isLeader());
  await stepDown(a.address, 'deploy');
  for (const paused of [true, false])
    await ask(a.address, (client, done) => client.setPaused({ paused }, done));
  const raise = { dryRun: false, knownLineage: 0, atLeast: 4e9 };
  await ask(a.address, (client, done) => client.raiseLineage(raise, done));
  await ask(a.address, (client, done) => client.forgetRuns({ election }, done)).catch(
    () => undefined,
  );
  for (const [msg, fields] of [
    ['stepped down for an operator', { election, reason: 'deploy' }],
    ['paused by an operator', {}],
    ['resumed by an operator', {}],
    ['lineage raised by an operator', { raisedTo: 4e9 }],
  ] as const) {
    const line = lines.find((each) => each['msg'] === msg);
    assert.match(String(line?.['by']), /^127\.0\.0\.1$/, msg);
    assert.deepEqual({ ...line, ...fields }, line);
  }
});

const graceful = { graceful: true };
type Change = (elector: Elector) => Promise<unknown>;
const plannedChanges: Readonly<Record<string, Change>> = {
  StepDown: ({ address }) => stepDown(address, 'deploy'),
  SetPaused: ({ address }) =>
    ask(address, (client, done) => client.setPaused({ paused: true }, done)),
  'a signal to a command': (elector) => elector.leave(),
  'a signal to a program': (elector) => elector.stop(),
  'a graceful stepDown()': (elector) => elector.election(election).stepDown('', graceful),
  'a graceful pause()': (elector) => elector.pause(graceful),
  'a graceful close()': (elector) => elector.close(graceful),
  'stepDown()': (elector) => elector.election(election).stepDown(),
  'pause()': (elector) => elector.pause(),
  'close()': (elector) => elector.close(),
  'await using': (elector) => elector[Symbol.asyncDispose](),
};
const abrupt = { graceful: false };
const unplannedChanges: Readonly<Record<string, Change>> = {
  'stepDown() with graceful: false': (elector) => elector.election(election).stepDown(abrupt),
  'pause() with graceful: false': (elector) => elector.pause(abrupt),
  'close() with graceful: false': (elector) => elector.close(abrupt),
  'StepDown with force': ({ address }) =>
    ask(address, (client, done) => client.stepDown({ election, reason: '', force: true }, done)),
};

/** Calls `change` during a job run, and returns whether the elector keeps leading until the run ends. */
async function letsRunFinish(change: Change): Promise<boolean> {
  await using a = await start('a', newPrefix(), { stopTimeoutMs: 10 * patienceMs });
  const term = await eventually('a leads', () => runtimeOf(a.election(election)).campaign.term);
  const run = term.begin('run');
  const changed = change(a);
  try {
    await eventually('it waits or stops', () => !!term.progress || term.open.signal.aborted);
    return term.open.isLeader();
  } finally {
    run.end();
    await changed;
    assert.ok(!term.held.isLeader(), 'the leadership has ended');
  }
}

for (const [name, change] of Object.entries(plannedChanges)) {
  test(`P12.1: ${name} waits for the running job to finish`, async () => {
    assert.equal(await letsRunFinish(change), true);
  });
}

for (const name of ['StepDown', 'SetPaused']) {
  test(`P12.4: ${name} waits without a limit for a call whose caller is waiting`, async () => {
    await using a = await start('a', newPrefix());
    const term = await eventually('a leads', () => runtimeOf(a.election(election)).campaign.term);
    const call = term.begin('call', { isCallerWaiting: () => true });
    const changed = plannedChanges[name]!(a);
    const { leftMs } = await eventually('it waits', () => term.progress);
    call.end();
    await changed;
    assert.equal(leftMs, Infinity);
  });
}

for (const [name, change] of Object.entries(unplannedChanges)) {
  test(`P12.5: ${name} does not wait for the running job`, async () => {
    assert.equal(await letsRunFinish(change), false);
  });
}

test('Status reports a duplicate elector id only after a key left by a restart would have expired', async () => {
  const prefix = newPrefix();
  // The TTL is short because the test waits for it to pass, but still five times the timeout of an etcd call.
  const short = { ttlSeconds: 10 };
  await using first = await start('a', prefix, short);
  await eventually('it leads', () => first.election(election).isLeader());
  await using second = await start('a', prefix, short);
  const [before] = (await statusOf(second.address)).elections;
  assert.equal(before?.trouble, '');
  for (const [asked, other] of [
    [first, second],
    [second, first],
  ] as const) {
    const expected = `another elector has the id a, too, and answers at ${other.address}`;
    await eventually(
      'it tells of the other one',
      async () => {
        const [own] = (await statusOf(asked.address)).elections;
        return own?.trouble === expected && own.candidates === 2;
      },
      { pollMs: 1_000 },
    );
    assert.equal(asked.election(election).trouble, '', 'it is as ready as without');
  }
  // Electors with the same id cannot connect to each other, so either may also report ISOLATED. Nothing
  // listens at their published address.
  const listed = async () =>
    (await statusOf(first.address)).conditions
      ?.map(({ code }) => code)
      .filter((code) => code !== 'ISOLATED' && code !== 'ADDRESS_REFUSES');
  assert.deepEqual(await listed(), ['TWIN']);
  await second.close();
  await eventually('the twin has gone', async () => (await listed())?.length === 0, {
    pollMs: 500,
  });
});

test('Status reflects a hand-over made by StepDown', async () => {
  const prefix = newPrefix();
  await using a = await start('a', prefix);
  await eventually('a leads', () => a.election(election).isLeader());
  await using b = await start('b', prefix, { join: [a.address] });
  await eventually('b waits', () => b.election(election).state === 'waiting');
  const { epoch } = a.election(election);
  const answer = await stepDown(a.address, 'deploy');
  assert.deepEqual(answer, { steppedDown: true, epoch, successor: undefined });
  await eventually('b leads', () => b.election(election).isLeader());
  const again = await stepDown(a.address, '');
  assert.deepEqual(again, { steppedDown: false, epoch: 0n, successor: undefined });
  const { electorId, elections } = await statusOf(b.address);
  assert.equal(electorId, 'b');
  assert.equal(elections.length, 1);
  const [mine] = elections;
  assert.equal(mine?.state, 'leading');
  assert.ok(mine.epoch > epoch);
  assert.ok(mine.leadingForMs > 0);
  assert.equal(mine.trouble, '');
  await eventually('it leads for a while, before the other', async () => {
    const [leading] = (await statusOf(b.address)).elections;
    const [waiting] = (await statusOf(a.address)).elections;
    return (leading?.ledForMs ?? 0) > 50 && leading?.place === 1 && waiting?.place === 2;
  });
  assert.equal((await statusOf(a.address)).elections[0]?.ledForMs, 0);
});

test('Confirm returns a retry delay while the election has no leader', async () => {
  const prefix = newPrefix();
  await using a = await start('a', prefix);
  await eventually('a leads', () => a.election(election).isLeader());
  await a.election(election).stepDown();
  const answer = await confirm(a.address, { election, version: undefined });
  assert.equal(answer.best.status, 'vacant');
  assert.equal(answer.retryAfterMs, 100);
});

test('Confirm fails with NOT_FOUND for an unknown election, and INVALID_ARGUMENT for an invalid name', async () => {
  await using a = await start('a', newPrefix());
  const other = parseElectionName('reports');
  await assert.rejects(confirm(a.address, { election: other, version: undefined }), {
    code: status.NOT_FOUND,
  });
  const bad = 'no name' as typeof election;
  await assert.rejects(confirm(a.address, { election: bad, version: undefined }), {
    code: status.INVALID_ARGUMENT,
  });
  assert.throws(() => a.election('reports'), { code: 'UNKNOWN_ELECTION' });
});

test("the gRPC health service reports SERVING on the elector's port", async () => {
  await using a = await start('a', newPrefix());
  const Health = makeClientConstructor(healthService, 'Health');
  const client = new Health(a.address, credentials.createInsecure()) as unknown as Client & {
    check(request: object, done: (error: unknown, response: { status: string }) => void): void;
  };
  for (const service of ['', 'herald.v1.Elector', 'herald.v1.Node']) {
    const response = await new Promise<{ status: string }>((resolve, reject) => {
      client.check({ service }, (error, answer) => {
        if (error instanceof Error) reject(error);
        else resolve(answer);
      });
    });
    assert.equal(response.status, 'SERVING');
  }
  client.close();
});

test("an elector answers clients' queries like any other member", async () => {
  await using a = await start('a', newPrefix());
  await eventually('a leads', () => a.election(election).isLeader());
  const client = new NodeClient(a.address, credentials.createInsecure());
  const answer = await new Promise<LeaderAnswer>((resolve, reject) => {
    client.getLeader({ election, minVersion: undefined }, (error, response) => {
      if (response === undefined) reject(error ?? new Error('no answer'));
      else resolve(response);
    });
  });
  client.close();
  assert.equal(answer.status, 'current');
  assert.equal(answer.nodeId, 'a');
});

test('electors of one election find each other through etcd alone', async () => {
  const prefix = newPrefix();
  await using a = await start('a', prefix);
  await using b = await start('b', prefix);
  await eventually('they are linked', () =>
    a.member.members().members.some(({ contact, linked }) => contact.nodeId === 'b' && linked),
  );
  // Either may have been the first to lead.
  await eventually('both name the one that leads', () => {
    const leader = [a, b].find((each) => each.election(election).isLeader());
    return [a, b].every(({ member }) => {
      const record = member.leader(election)?.sealed.record;
      return record?.kind === 'leader' && record.leader.id === leader?.member.nodeId;
    });
  });
});

test('P8: leaderGuard admits calls while its elector leads, and names the successor after a step-down', async () => {
  const prefix = newPrefix();
  await using a = await start('a', prefix);
  const guard = leaderGuard(a, 'payments');
  await eventually('a leads', () => guard.check() === undefined);
  const first = guard.leadership();
  assert.ok(first !== undefined);
  const { lineage } = first.token;
  await using b = await start('b', prefix, { join: [a.address] });
  await eventually('b waits', () => b.election(election).state === 'waiting');
  assert.equal(leaderGuard(b, 'payments').leadership(), undefined);

  await a.election(election).stepDown();
  assert.ok(first.signal.aborted);
  assert.ok(guard.check() !== undefined, 'the guard refuses calls once the leadership has ended');
  const next = await eventually('b leads', () => leaderGuard(b, 'payments').leadership());
  assert.ok(compareTokens(next.token, first.token) > 0);
  const refusal = await eventually('a names b', () => {
    const now = guard.check({ election, lineage, epoch: first.epoch });
    return now?.retryAfterMs === undefined && now;
  });
  const record = refusal.known?.sealed.record;
  assert.ok(record?.kind === 'leader');
  assert.equal(record.leader.id, 'b');
  assert.equal(record.version.epoch, next.epoch);

  const ledger = fence();
  ledger.admit(first.token);
  ledger.admit(next.token);
  assert.throws(() => ledger.admit(first.token), { code: 'STALE_EPOCH' });
});
