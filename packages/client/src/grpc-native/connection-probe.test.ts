import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test, type TestContext } from 'node:test';
import { status, type experimental } from '@grpc/grpc-js';
import { withProbes } from './connection-probe.ts';

/** A fake HTTP/2 session whose server counts ping strikes as gRPC servers do (gRFC A8). */
class Connection extends EventEmitter {
  readonly socket = { bytesRead: 0, bytesWritten: 0 };
  destroyed = false;
  pings = 0;
  isDead = false;
  nowMs = 0;
  #strikes = 0;
  #lastPingMs = -Infinity;

  ping(answered: (error: null) => void): boolean {
    this.pings++;
    this.socket.bytesWritten += 17;
    if (this.isDead) return true;
    if (this.nowMs - this.#lastPingMs < 300_000) this.#strikes++;
    this.#lastPingMs = this.nowMs;
    assert.ok(this.#strikes <= 2, 'the server ends the connection: too many pings');
    this.socket.bytesRead += 17;
    answered(null);
    return true;
  }

  answer(): void {
    this.socket.bytesRead += 50;
    this.#strikes = 0;
    this.#lastPingMs = -Infinity;
  }

  destroy(error: Error): void {
    this.destroyed = true;
    this.emit('close', error);
  }
}

function start(t: TestContext) {
  t.mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
  const connection = new Connection();
  const subchannel = { getRealSubchannel: () => ({ transport: { session: connection } }) };
  const picker = withProbes({ pick: () => ({ subchannel }) } as unknown as experimental.Picker);
  return {
    connection,
    /** Starts a call. @returns A function that ends it. */
    call: () => {
      connection.socket.bytesWritten += 100;
      const { onCallEnded } = picker.pick({} as experimental.PickArgs);
      return (code: status) => {
        if (code === status.OK) connection.answer();
        onCallEnded?.(code, '', undefined as never);
      };
    },
    pass: (seconds: number) => {
      for (let second = 0; second < seconds; second++) {
        connection.nowMs += 1_000;
        t.mock.timers.tick(1_000);
      }
    },
  };
}

test('a dead connection is closed within 40 s, even while new calls are sent on it', (t) => {
  const { call, connection, pass } = start(t);
  call()(status.OK);
  pass(7);
  connection.isDead = true;
  for (let seconds = 0; seconds < 40 && !connection.destroyed; seconds++) {
    call()(status.DEADLINE_EXCEEDED);
    pass(1);
  }
  assert.ok(connection.destroyed);
});

test('the probe does not cancel the first call of a new connection while the server is blocked', (t) => {
  const { connection, pass } = start(t);
  let transport: object | null = null;
  const subchannel = { getRealSubchannel: () => ({ transport }) };
  const picker = withProbes({ pick: () => ({ subchannel }) } as unknown as experimental.Picker);
  const { onCallStarted } = picker.pick({} as experimental.PickArgs);
  transport = { session: connection };
  onCallStarted?.();
  connection.socket.bytesWritten += 100;
  connection.isDead = true;
  pass(120);
  assert.equal(connection.destroyed, false);
});

test('the probe pings a slow server no more often than gRPC servers allow', (t) => {
  const { call, connection, pass } = start(t);
  for (let minute = 0; minute < 60; minute++) {
    call();
    pass(60);
  }
  assert.ok(connection.pings > 5, `${connection.pings} pings`);
  for (let minute = 0; minute < 60; minute++) {
    const end = call();
    pass(60);
    end(status.OK);
  }
  assert.ok(connection.pings > 60, `${connection.pings} pings`);
  assert.ok(!connection.destroyed);
});

test('P5: the probe detects a connection that died right after a call was sent', (t) => {
  const { call, connection, pass } = start(t);
  call()(status.OK);
  call();
  connection.isDead = true;
  pass(40);
  assert.ok(connection.destroyed);
});

test('an idle connection is pinged at most once', (t) => {
  const { call, connection, pass } = start(t);
  for (let calls = 0; calls < 100; calls++) call()(status.OK);
  pass(3_600);
  assert.ok(connection.pings <= 1, `${connection.pings} pings`);
});

test('a call can be picked for a session that Node has just destroyed', (t) => {
  const { call, connection } = start(t);
  const { socket } = connection;
  let reads = 0;
  // The first read is that of `call` itself.
  Object.defineProperty(connection, 'socket', { get: () => (reads++ === 0 ? socket : undefined) });
  connection.destroyed = true;
  assert.doesNotThrow(call);
});
