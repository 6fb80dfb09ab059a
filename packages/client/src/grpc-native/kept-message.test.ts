/** P5.6: a caller and a serializer may reuse their objects, as they may with a plain stub. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import {
  InterceptingCall,
  Metadata,
  status,
  type Interceptor,
  type ServiceError,
} from '@grpc/grpc-js';
import { patienceMs } from '@herald/testbed';
import {
  deadlineIn,
  leaderAt,
  newStub,
  refusalWith,
  startTicketServer,
  startWorld,
  type Ticket,
} from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';

interface Payment {
  readonly amounts: number[];
  stamps?: number;
}

const shared = Buffer.alloc(64);
const serialize = (value: unknown): Buffer =>
  shared.subarray(0, shared.write(JSON.stringify(value)));
const deserialize = (bytes: Buffer) => JSON.parse(bytes.toString()) as Ticket;
const serializeAnew = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const soon = () => ({ deadline: new Date(deadlineIn(patienceMs)) });

/** Changes each message in place. */
const stamp: Interceptor = (options, nextCall) =>
  new InterceptingCall(nextCall(options), {
    sendMessage: (payment: Payment, next) => {
      payment.stamps = (payment.stamps ?? 0) + 1;
      next(payment);
    },
  });

/** A stub whose first call is refused by a former leader. */
async function setUp(t: TestContext, ...later: Interceptor[]) {
  const [old, successor] = await Promise.all([startTicketServer('old'), startTicketServer('new')]);
  const world = startWorld();
  world.elect(1, old.address);
  old.refusal = refusalWith(leaderAt(2, successor.address));
  const { options, target } = leaderChannel(world.client);
  const stub = newStub(target, { ...options, interceptors: [...options.interceptors, ...later] });
  t.after(async () => {
    stub.close();
    for (const held of [world, old, successor]) await held[Symbol.asyncDispose]();
  });
  const draw = (message: unknown, encode = serialize, metadata = new Metadata(), call = soon()) =>
    new Promise<Ticket | ServiceError | undefined>((resolve) => {
      stub.makeUnaryRequest(
        '/tickets.Tickets/Draw',
        encode,
        deserialize,
        message,
        metadata,
        call,
        (error, ticket) => resolve(error ?? ticket),
      );
    });
  return { draw, stub, successor };
}

test('P5.6: a retry uses the original message, metadata and deadline even if the caller mutates them', async (t) => {
  const { draw, successor } = await setUp(t);
  const [payment, metadata, key, call] = [
    { amounts: [0] },
    new Metadata(),
    Buffer.alloc(1),
    soon(),
  ];
  metadata.set('key-bin', key);
  const answers = [10, 20].map((amount) => {
    payment.amounts[0] = key[0] = amount;
    return draw(payment, serialize, metadata, call);
  });
  call.deadline.setTime(0);
  assert.deepEqual(await Promise.all(answers), [
    { by: 'new', sent: [{ amounts: [10] }] },
    { by: 'new', sent: [{ amounts: [20] }] },
  ]);
  const keys = successor.seen.map((each) => each.get('key-bin')[0]?.[0]);
  assert.deepEqual(keys.sort(), [10, 20]);
});

test('P5.6: a retried stream resends the original messages even if the caller mutates them', async (t) => {
  for (const later of [[], [stamp]]) {
    const { stub } = await setUp(t, ...later);
    const ticket = new Promise<Ticket | undefined>((resolve) => {
      const stream = stub.batch(new Metadata(), soon(), (_error, answer) => resolve(answer));
      const payment: Payment = { amounts: [1] };
      stream.write(payment as never, () => {
        payment.amounts[0] = 2;
        delete payment.stamps;
        stream.end(payment as never, () => payment.amounts.fill(0));
      });
    });
    const stamps = later.length > 0 && { stamps: 1 };
    assert.deepEqual(await ticket, {
      by: 'new',
      sent: [
        { amounts: [1], ...stamps },
        { amounts: [2], ...stamps },
      ],
    });
  }
});

/** A message that cannot be copied, because it has a private field. */
class Secret {
  #amount = 10;
  clear(): void {
    this.#amount = 0;
  }
  toJSON(): number {
    return this.#amount;
  }
}

test('P5.6: without user interceptors, a retry resends the serialized bytes of an uncopyable message', async (t) => {
  const { draw } = await setUp(t);
  const secret = new Secret();
  const answer = draw(secret, serializeAnew);
  secret.clear();
  assert.deepEqual(await answer, { by: 'new', sent: [10] });
});

test('P5.6: with a user interceptor, an uncopyable message is retried only if the caller has not mutated it', async (t) => {
  const kept = await setUp(t, stamp);
  assert.deepEqual(await kept.draw(new Secret(), serializeAnew), { by: 'new', sent: [10] });
  const { draw, successor } = await setUp(t, stamp);
  const secret = new Secret();
  const answer = draw(secret, serializeAnew);
  secret.clear();
  assert.equal(((await answer) as ServiceError).code, status.INTERNAL);
  assert.equal(successor.seen.length, 0);
});

test('a message that cannot be serialized fails the call, as with a plain stub', async (t) => {
  const { draw } = await setUp(t);
  const { code, details } = (await draw(1n)) as ServiceError;
  assert.equal(code, status.INTERNAL);
  assert.match(details, /^Request message serialization failure: .*BigInt/);
});
