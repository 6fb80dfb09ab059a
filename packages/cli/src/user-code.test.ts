/** Tests that Herald survives any value that a program's callback throws, and any wrong option of a public call. */
import assert from 'node:assert/strict';
import { describe, test, type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { format } from 'node:util';
import {
  createClient,
  createGrpcTransport,
  createOperator,
  type ClientHooks,
} from '@herald/client';
import { leaderChannel, registerHeraldResolver } from '@herald/client/grpc';
import { createTestTier, VirtualClock } from '@herald/client/testing';
import { parseClusterName, parseElectionName, parseNodeId } from '@herald/core';
import { createGossipNode } from '@herald/gossip-node';
import { createLogger } from '@herald/program/log';
import { eventually, patienceMs, startEtcd } from '@herald/testbed';
import { createElector, fence, leaderGuard } from './index.ts';
import { createTestElector } from './testing.ts';

function fail(): never {
  throw new Error('a trap');
}

function revoked(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

function cyclic(): Error {
  const error = new Error('cyclic');
  return Object.assign(error, { cause: error, self: error });
}

const withTrap = (field: string): Error => Object.defineProperty(new Error(), field, { get: fail });

const values: Readonly<Record<string, unknown>> = {
  null: null,
  undefined,
  'a symbol': Symbol('thrown'),
  'a bigint': 1n,
  'an object without a prototype': Object.create(null) as object,
  'a toString that throws': { toString: fail },
  'a toJSON that throws': { toJSON: fail },
  ...Object.fromEntries(
    ['message', 'name', 'code', 'cause', 'stack'].map((field) => [
      `a getter of ${field} that throws`,
      withTrap(field),
    ]),
  ),
  'a revoked proxy': revoked(),
  'a revoked proxy as the cause': new Error('outer', { cause: revoked() }),
  'a cycle': cyclic(),
  'a huge text': `${' '.repeat(5_000_000)}.`,
  'fields that are no text': Object.assign(new Error(), { message: Symbol(), name: 1n, stack: 1 }),
  'a lone surrogate': new Error('half \ud83d'),
  'invisible characters': new Error('a\u202eb\u2066c\u200bd\u{e0041}e\x1b[2Jf\x9b'),
};

const invisible = /(?!\n)[\p{Cc}\p{Cf}\p{Cs}]/u;
const elections = { payments: '127.0.0.1:8080' };
const listen = { host: '127.0.0.1', port: 0 };

/** Hides a mistake from the compiler, as plain JavaScript does. */
const wrong = (value: unknown): never => value as never;

/** A callback that throws one of the values, or rejects with it. */
interface Failing {
  readonly title: string;
  readonly value: unknown;
  readonly callback: () => never;
  readonly calls: () => number;
}

function* failings(): Generator<Failing> {
  for (const how of ['throws', 'rejects with']) {
    for (const [name, value] of Object.entries(values)) {
      let calls = 0;
      const raise = (): never => {
        calls++;
        throw value;
      };
      const callback = how === 'throws' ? raise : wrong(async () => raise());
      yield { title: `${how} ${name}`, value, callback, calls: () => calls };
    }
  }
}

/** Tries each failing callback in a process that has no listeners for crashes, as most programs have none. */
function survives(
  name: string,
  attempt: (failing: Failing, t: TestContext) => Promise<void>,
): void {
  test(name, { timeout: 60_000 }, async (t) => {
    const listeners = process.listeners('uncaughtException');
    process.removeAllListeners('uncaughtException');
    t.after(() => {
      for (const listener of listeners) process.on('uncaughtException', listener);
    });
    t.mock.method(process, 'emitWarning', (text: string, options: { detail?: string }) => {
      assert.doesNotMatch(text + (options.detail ?? ''), invisible);
    });
    for (const failing of failings()) {
      await attempt(failing, t).catch((cause: unknown) => {
        throw new Error(`the callback ${failing.title}`, { cause });
      });
      await nextTurn();
      assert.ok(failing.calls() > 0, `the callback that ${failing.title} was called`);
    }
  });
}

function loggerOf(log: () => void): never {
  const logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
  return wrong(logger);
}

describe('an elector survives any value from', () => {
  async function failTwice(work: () => never, logger?: object): Promise<void> {
    await using kit = createTestElector({ elections, logger: wrong(logger) });
    kit.elector.election('payments').schedule('* * * * *', work);
    await kit.grant();
    for (const run of [await kit.runJob(), await kit.runJob()]) assert.equal(run?.result, 'failed');
  }

  survives('a job, whose error goes to standard error', async ({ callback }, t) => {
    const { mock } = t.mock.method(console, 'error', () => undefined);
    await failTwice(callback);
    mock.restore();
    assert.equal(mock.callCount(), 2);
    for (const call of mock.calls) assert.doesNotMatch(format(...call.arguments), invisible);
  });

  survives('a job, whose error goes to a logger', async ({ callback }) => {
    const lines: string[] = [];
    const destination = { write: (line: string) => void lines.push(line) };
    await failTwice(callback, wrong(createLogger({ name: 'test', level: 'error', destination })));
    assert.equal(lines.filter((line) => line.includes('run threw an error')).length, 2);
    assert.doesNotMatch(lines.join(''), invisible);
  });

  survives('its logger', ({ callback }) => failTwice(fail, loggerOf(callback)));

  survives("its logger's child()", ({ callback }) => {
    const logger = Object.assign<object, object>(
      loggerOf(() => undefined),
      { child: callback },
    );
    return failTwice(fail, wrong(logger));
  });

  test('its health check', { timeout: 300_000 }, async () => {
    await using etcd = await startEtcd();
    const all = new Map([...failings()].map((failing, index) => [`e${index}`, failing]));
    await using elector = await createElector({
      etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
      insecure: true,
      listen: '127.0.0.1:0',
      handleSignals: false,
      elections: Object.fromEntries([...all.keys()].map((name) => [name, elections.payments])),
      health: ({ election }) => (all.get(election) ?? assert.fail(election)).callback(),
    });
    for (const [name, { title, calls }] of all) {
      await eventually(`a second check that ${title}`, () => calls() > 1);
      await eventually(`the report of a check that ${title}`, (note) => {
        const { trouble } = elector.election(name);
        note(trouble);
        return trouble.startsWith('the health check failed: ');
      });
    }
  });

  survives("a guard's choice of methods, and guards the call (P8.5)", async ({ callback }) => {
    await using kit = createTestElector({ elections });
    const intercept = leaderGuard(kit.elector, 'payments').interceptor({ guards: callback });
    const endings: unknown[] = [];
    const call = {
      start: (listener: { onReceiveMetadata(metadata: unknown): void }) => {
        listener.onReceiveMetadata({ get: () => [] });
      },
      sendStatus: (ending: unknown) => endings.push(ending),
    };
    const handler = { onReceiveMetadata: fail };
    intercept(wrong({ path: '/shop.Tickets/Draw' }), wrong(call)).start(wrong(handler));
    assert.equal(endings.length, 1);
  });
});

describe('a client survives any value from', () => {
  function start(hooks: ClientHooks = {}) {
    const tier = createTestTier({ election: 'payments' });
    tier.elect({ address: elections.payments });
    return { tier, client: tier.createClient({ hooks }) };
  }

  survives('the work of withLeader, and rejects with it', async ({ callback, value }) => {
    const { tier } = start();
    const options = {
      seeds: tier.seeds,
      election: 'payments',
      transport: tier.network.transport(),
    };
    await using client = createClient(options);
    const isSame = await client
      .withLeader(callback)
      .then(fail, (thrown: unknown) => thrown === value);
    assert.ok(isSame);
    assert.equal(await client.withLeader(() => 1), 1);
  });

  const hooksWith: Readonly<Record<string, (callback: () => never) => ClientHooks>> = {
    onCall: (onCall) => ({ onCall }),
    onAttempt: (onAttempt) => ({ onAttempt }),
    onChange: (onChange) => ({ onChange }),
    onEnd: (onEnd) => ({ onCall: () => ({ onEnd }) }),
    aroundWork: (aroundWork) => ({ onCall: () => ({ aroundWork }) }),
  };
  for (const [name, hooks] of Object.entries(hooksWith)) {
    survives(`the hook ${name}`, async ({ callback }) => {
      await using client = start(hooks(callback)).client;
      assert.equal(await client.withLeader(() => 1), 1);
    });
  }

  survives('a listener, and calls the next one', async ({ callback }) => {
    await using client = start().client;
    client.follow(callback);
    await new Promise<void>((resolve) => client.follow(resolve));
  });

  survives('onTrouble', async ({ callback }) => {
    const clock = new VirtualClock();
    await using client = createTestTier({ election: 'payments', clock }).createClient();
    client.watchLeader({ onTrouble: callback });
    await clock.advance(5_000);
  });
});

describe('a node survives any value from', () => {
  const cluster = parseClusterName('tests');
  const nodeId = parseNodeId('a');

  survives('its observer and its logger', async ({ callback }) => {
    const observer = { applied: callback, memberChanged: callback };
    const options = { cluster, nodeId, listen, seeds: [], observer, logger: loggerOf(callback) };
    await using node = await createGossipNode(options);
    let seen = 0;
    node.member.observers.add({ applied: () => seen++ });
    const version = { lineage: 0, epoch: 1n, sequence: 1n, renewal: 0 };
    const election = parseElectionName('payments');
    node.member.publish({ kind: 'vacancy', election, version, issuer: nodeId });
    assert.equal(seen, 1);
  });
});

test("wrong options are ignored, or rejected with one of Herald's errors", async (t) => {
  t.mock.method(process, 'emitWarning', () => undefined);
  const junk = [
    null,
    false,
    5,
    'text',
    Symbol('junk'),
    [],
    Object.create(null) as object,
    () => undefined,
  ];
  const tier = createTestTier({ election: 'payments' });
  tier.elect({ address: elections.payments });
  await using client = tier.createClient();
  await using operator = createOperator({
    elector: '10.0.0.7:7400',
    transport: wrong(
      new Proxy(
        {},
        { get: (_, key) => async () => (typeof key === 'string' ? fail() : undefined) },
      ),
    ),
  });
  type Kit = ReturnType<typeof createTestElector>;
  const payments = ({ elector }: Kit) => elector.election('payments');
  const guard = ({ elector }: Kit) => leaderGuard(elector, 'payments');
  const work = (): void => undefined;
  /** Each call, with the names of its options. */
  const calls: readonly (readonly [(given: never, kit: Kit) => unknown, ...string[]])[] = [
    [(given, kit) => kit.elector.pause(given), 'graceful'],
    [(given, kit) => kit.elector.close(given), 'graceful', 'timeoutMs'],
    [(given, kit) => kit.elector.election(given)],
    [(given, kit) => payments(kit).stepDown(given)],
    [(given, kit) => payments(kit).stepDown('', given), 'to', 'graceful'],
    [(given, kit) => payments(kit).proclaim(given), 'address', 'metadata'],
    [(given, kit) => payments(kit).leadership(given).next(), 'signal'],
    [(given, kit) => payments(kit).schedule(given, work)],
    [(given, kit) => payments(kit).schedule('* * * * *', given)],
    [
      (given, kit) => payments(kit).schedule('* * * * *', work, given),
      'signal',
      'since',
      'timezone',
      'retry',
    ],
    [(given, kit) => guard(kit).interceptor(given), 'guards', 'endStreams'],
    [(given, kit) => guard(kit).middleware(given), 'status', 'endStreams'],
    [(given, kit) => guard(kit).check(given), 'election'],
    [(given, kit) => guard(kit).refusal(given), 'election'],
    [(given) => fence().admit(given), 'epoch'],
    [(given) => createTestElector(given), 'elections'],
    [(given) => createTestTier(given), 'election'],
    [(given) => createTestTier({ election: 'payments' }).elect(given), 'address'],
    [(given) => createClient(given), 'seeds'],
    [(given) => createOperator(given), 'elector'],
    [(given) => createGrpcTransport(given)],
    [(given) => client.getLeader(given), 'signal', 'verify'],
    [(given) => client.withLeader(work, given), 'signal', 'idempotent'],
    [(given) => client.watchLeader(given).return?.(), 'signal', 'onTrouble'],
    [(given) => client.convergence(given), 'signal'],
    [(given) => client.listMembers(given), 'signal'],
    [(given) => client.follow(given)],
    [(given) => leaderChannel(client, given), 'serviceConfig'],
    [(given) => registerHeraldResolver(given), 'nodes', 'client'],
    ...(
      [
        'status',
        'stepDown',
        'pause',
        'resume',
        'raiseLineage',
        'job',
        'jobs',
        'forgetRuns',
        'orderJob',
      ] as const
    ).map((name) => [(given: never) => operator[name](given), 'signal'] as const),
  ];
  const faults: string[] = [];
  for (const [call, ...names] of calls) {
    const inside = names.flatMap((name) => junk.map((value: unknown) => ({ [name]: value })));
    for (const given of [...junk, ...inside]) {
      const takesKit = call.length > 1;
      await using kit = takesKit ? createTestElector({ elections }) : undefined;
      await kit?.grant();
      try {
        await call(wrong(given), kit!);
      } catch (error) {
        const isOurs = /^(Elector|HeraldClient|InvalidValue|Wire)Error$/.test(
          (error as Error).name,
        );
        const isWrapped = (error as Error).cause instanceof TypeError;
        if (!isOurs || isWrapped) faults.push(format('%s with %o: %s', call, given, String(error)));
      }
    }
  }
  assert.deepEqual(faults, []);
});
