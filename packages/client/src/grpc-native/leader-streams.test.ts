import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metadata, status, type ServiceError } from '@grpc/grpc-js';
import { patienceMs } from '@herald/testbed';
import {
  deadlineIn,
  leaderAt,
  newStub,
  refusalWith,
  startTicketServer,
  startWorld,
  type Ticket,
  type TicketServer,
  type TicketsStub,
  type World,
} from '../test-support/tickets.ts';
import { leaderChannel } from './leader-channel.ts';
import { replayMessagesMax } from './replay-buffer.ts';

interface Pair extends AsyncDisposable {
  readonly world: World;
  readonly stub: TicketsStub;
  readonly old: TicketServer;
  readonly successor: TicketServer;
}

/** The nodes still name `old` as the leader, but `old` knows its successor. */
async function deposedLeader(): Promise<Pair> {
  const [old, successor] = await Promise.all([startTicketServer('old'), startTicketServer('new')]);
  const world = startWorld();
  world.elect(1, old.address);
  old.refusal = refusalWith(leaderAt(2, successor.address));
  const channel = leaderChannel(world.client);
  const stub = newStub(channel.target, channel.options);
  const close = async (): Promise<void> => {
    stub.close();
    for (const held of [world, old, successor]) await held[Symbol.asyncDispose]();
  };
  return { world, stub, old, successor, [Symbol.asyncDispose]: close };
}

interface Outcome {
  readonly tickets: readonly Ticket[];
  readonly error: ServiceError | undefined;
}

/** Reads `stream` to its end, and returns the messages and the final status. */
async function readAll(stream: AsyncIterable<unknown>): Promise<Outcome> {
  const tickets: Ticket[] = [];
  try {
    for await (const ticket of stream) tickets.push(ticket as Ticket);
  } catch (error) {
    return { tickets, error: error as ServiceError };
  }
  return { tickets, error: undefined };
}

const soon = () => ({ deadline: deadlineIn(patienceMs) });

test('P5: a server stream that is refused before its first message is retried at the new leader', async () => {
  await using pair = await deposedLeader();
  const stream = pair.stub.listen('news', new Metadata(), soon());
  assert.deepEqual(await readAll(stream), {
    tickets: [{ by: 'new', sent: ['news'] }],
    error: undefined,
  });
  assert.equal(pair.old.seen.length, 1);
});

test('a refusal after the first message fails the stream, but still updates the known leader', async () => {
  await using pair = await deposedLeader();
  pair.old.refusesLate = true;
  const { error, tickets } = await readAll(pair.stub.listen('news', new Metadata(), soon()));
  assert.deepEqual(tickets, [{ by: 'old', sent: ['news'] }]);
  assert.equal(error?.code, status.FAILED_PRECONDITION);
  assert.equal(pair.successor.seen.length, 0);
  assert.equal(pair.world.client.leader?.epoch, 2n);
});

test('P5: a refused bidirectional stream sends its messages again to the leader', async () => {
  await using pair = await deposedLeader();
  const stream = pair.stub.chat(new Metadata(), soon());
  stream.write('hello');
  assert.deepEqual((await readAll(stream)).tickets, [{ by: 'new', sent: ['hello'] }]);
});

test('P5: a refused client stream that fits the replay buffer is resent in order', async () => {
  await using pair = await deposedLeader();
  const texts = Array.from({ length: replayMessagesMax }, (_, index) => `m${index}`);
  const { error, ticket } = await upload(pair.stub, texts);
  assert.equal(error, null);
  assert.deepEqual(ticket, { by: 'new', sent: texts });
});

test('a client stream that exceeds the replay buffer ends with the refusal', async () => {
  await using pair = await deposedLeader();
  const texts = Array<string>(replayMessagesMax + 1).fill('m');
  const { error } = await upload(pair.stub, texts);
  assert.equal(error?.code, status.FAILED_PRECONDITION);
  assert.equal(pair.successor.seen.length, 0);
});

async function upload(
  stub: TicketsStub,
  texts: readonly string[],
): Promise<{ readonly error: ServiceError | null; readonly ticket: Ticket | undefined }> {
  return new Promise((resolve) => {
    const stream = stub.batch(new Metadata(), soon(), (error, ticket) => {
      resolve({ error, ticket });
    });
    for (const text of texts) stream.write(text);
    stream.end();
  });
}
