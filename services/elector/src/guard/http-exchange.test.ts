/** Orders of events that real sockets give only by chance. `hand-over.test.ts` has real servers. */
import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import type { ServerResponse } from 'node:http';
import { test } from 'node:test';
import { endConnection, isArriving, onClose, onEventStream } from './http-exchange.ts';

function exchange({ destroyed = false, isQueued = false, upgrade = false }) {
  const socket = Object.assign(new EventEmitter(), {
    destroyed,
    destroy: () => (socket.destroyed = true),
    end: (): void => undefined,
  });
  const response = Object.assign(new EventEmitter(), {
    socket: isQueued ? null : socket,
    end: (): void => undefined,
  }) as unknown as ServerResponse;
  return { request: { socket, upgrade } as never, response, socket };
}

test('P12.3: the end of a call is reported once, whichever event shows it', () => {
  for (const [state, event, expected] of [
    [{}, 'close', 1],
    [{}, 'finish', 0],
    [{ destroyed: true }, 'none', 1],
    [{ isQueued: true }, 'disconnect', 1],
    [{ upgrade: true }, 'disconnect', 1],
    [{ upgrade: true }, 'finish', 1],
  ] as const) {
    const { request, response, socket } = exchange(state);
    let count = 0;
    onClose(request, response, () => count++);
    if (event === 'disconnect') socket.emit('close');
    else response.emit(event);
    assert.equal(count, expected, `${JSON.stringify(state)} ${event}`);
    response.emit('close');
    response.emit('finish');
    socket.emit('close');
    assert.equal(count, 1);
  }
});

test('a reset after the refusal of an upgrade closes the socket, and throws nothing', () => {
  const { request, response, socket } = exchange({ upgrade: true });
  endConnection(request, response, '');
  socket.emit('error', new Error('read ECONNRESET'));
  assert.ok(socket.destroyed);
});

test('P8.2: a refusal waits only for a body that can still arrive', () => {
  const requests = [
    { complete: false },
    { complete: true },
    {},
    { complete: false, readableEnded: true },
    { complete: false, headers: { upgrade: 'websocket' } },
  ];
  assert.deepEqual(requests.map(isArriving), [true, false, false, false, false]);
});

test('P12.3: only a response of server-sent events is a stream, which a hand-over cuts', () => {
  for (const [headers, expected] of [
    [{ 'Content-Type': 'text/event-stream; charset=utf-8' }, true],
    [{ 'content-type': 'text/plain; was=text/event-stream' }, false],
    [{ 'x-content-type': 'text/event-stream' }, false],
    [{ 'content-type-options': 'text/event-stream' }, false],
    [null, false],
    [undefined, false],
  ] as const) {
    const response = {
      writeHead: () => undefined,
      getHeader: () => undefined,
    } as unknown as ServerResponse;
    let isStream = false;
    onEventStream(response, () => (isStream = true));
    response.writeHead(200, headers as never);
    assert.equal(isStream, expected, JSON.stringify(headers));
  }
});

test('an injected request needs neither headers nor a socket', () => {
  assert.equal(isArriving({ complete: false }), true);
  const { response } = exchange({ isQueued: true });
  let count = 0;
  onClose({}, response, () => count++);
  response.emit('close');
  assert.equal(count, 1);
});
