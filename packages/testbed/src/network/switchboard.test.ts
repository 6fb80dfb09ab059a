/**
 * The switchboard knows both ends of each connection, and separates only the processes that it is
 * told to.
 */
import assert from 'node:assert/strict';
import { connect, createServer, type Socket } from 'node:net';
import { after, before, describe, it } from 'node:test';
import { eventually } from '../eventually.ts';
import { Switchboard } from './switchboard.ts';
import { listenOnLoopback } from './listen.ts';

/** A process that dials through its line, as `dial-through.ts` does it. */
class Caller {
  readonly socket: Socket;
  heard = '';
  isCut = false;

  constructor(linePort: number, targetPort: number) {
    this.socket = connect(linePort, '127.0.0.1');
    this.socket.on('data', (bytes: Buffer) => (this.heard += bytes.toString()));
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => (this.isCut = true));
    // The first data may arrive together with the line that names the target.
    this.socket.write(`127.0.0.1:${targetPort}\nhello`);
  }
}

describe('Switchboard', () => {
  const echo = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.pipe(socket);
  });
  const network = new Switchboard();
  let port = 0;

  before(async () => {
    port = await listenOnLoopback(echo);
    network.assign(port, 'server');
  });

  after(async () => {
    await network[Symbol.asyncDispose]();
    echo.close();
  });

  it('connects a caller to its target without losing the first bytes', async () => {
    const caller = new Caller(await network.line('a'), port);
    await eventually('the echo', () => caller.heard === 'hello');
    caller.socket.destroy();
  });

  it('separates two sides, and keeps the connections within a side', async () => {
    const near = new Caller(await network.line('near'), port);
    const far = new Caller(await network.line('far'), port);
    await eventually('both to be connected', () => near.heard !== '' && far.heard !== '');
    network.separate((name) => name === 'far');
    far.socket.write(', lost');
    near.socket.write(', heard');
    const late = new Caller(await network.line('far'), port);
    await eventually('the one', () => near.heard === 'hello, heard');
    assert.equal(far.heard, 'hello');
    assert.equal(late.heard, '');
    assert.equal(far.isCut || late.isCut, false, 'nobody is told');
    network.clear();
    await eventually('what lost something to be reset', () => far.isCut);
    near.socket.destroy();
    late.socket.destroy();
  });

  it('applies its rule to each pair separately', async () => {
    network.set((dialer, dialed) =>
      dialer === 'a' && dialed === 'server' ? { kind: 'cut' } : { kind: 'clear' },
    );
    const cut = new Caller(await network.line('a'), port);
    const clear = new Caller(await network.line('b'), port);
    await eventually('the one to be cut', () => cut.isCut);
    await eventually('the other to be heard', () => clear.heard === 'hello');
    clear.socket.destroy();
    network.clear();
  });
});
