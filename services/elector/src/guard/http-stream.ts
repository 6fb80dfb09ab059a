/** How server-sent events and upgraded connections are muted and cut. `term/stream-ending.ts` decides when. */
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { setImmediate } from 'node:timers';
import { isArriving, hasBytes, listenersOf, socketOf } from './http-exchange.ts';
import { guardLateOutput, type Connection } from './late-output.ts';
import type { ResponseStream } from '../term/stream-ending.ts';
import { afterRealMs } from '../time/real-timers.ts';

/** How long a caller has to read the goodbye, and to close its side of the connection. */
const lingerMs = 1_000;

/** The response is never ended, because the caller would assume that the stream is complete. */
export function eventStream(
  request: IncomingMessage,
  response: ServerResponse,
  isWriting: () => boolean,
  connection: Connection,
): ResponseStream {
  const isHttp2 = request.httpVersionMajor === 2;
  const output = guardLateOutput(response, connection);
  const cut = (isNew?: boolean): void => {
    output.abandon(isNew);
    if (isHttp2) reset(response);
    else response.destroy();
    // A pipeline that starts between `destroy` and `close` would succeed.
    if (isNew === true && !isHttp2)
      Reflect.defineProperty(response, 'closed', { value: true, writable: true });
  };
  const cutGently = (): void => {
    output.abandon();
    // The end of the body is held back too, because a part of it would pass for the whole.
    if (isArriving(request) || request.readableLength > 0) discardInput(request, 'hide-end');
    if (isHttp2) reset(response);
    else if (isArriving(request) && response.socket !== null) linger(response.socket);
    else response.destroy();
  };
  const written = (): number => socketOf(request, response)?.bytesWritten ?? 0;
  const isCompressed = (): boolean => response.hasHeader('content-encoding');
  /** Output beyond the size of the goodbye is a backlog. */
  let writtenMax = 0;
  const onLastData = (bytes: number): void => void (writtenMax = written() + bytes);
  return {
    expectGoodbye: cutAtBareEnd(response, cutGently, isWriting, onLastData),
    mute: () => {
      output.mute();
      if (!isHttp2) closeWithServer(response);
    },
    written,
    isCompressed,
    // If data is queued at the socket, the compression is waiting for the reader.
    isCompressingGoodbye: () =>
      isCompressed() &&
      written() < writtenMax &&
      !response.writableEnded &&
      response.writableLength === 0,
    cut,
    cutGently,
  };
}

/**
 * Cuts an HTTP/2 response. The error makes Node send INTERNAL_ERROR, because callers take NO_ERROR and CANCEL for the
 * end of the body. An ended response first gets a few turns of the event loop, which HTTP/2 needs to send what HTTP/1
 * sends at once.
 */
function reset(response: ServerResponse & { readonly stream?: EventEmitter }, turns = 10): void {
  if (response.writableEnded && turns > 0) return void setImmediate(reset, response, turns - 1);
  const { stream = new EventEmitter() } = response;
  const isSent = response.writableEnded && response.writableLength === 0;
  const error = new Error('the leadership has ended');
  // The error is only for the caller. In the handler it would reject `once(request.socket, 'close')`.
  const emit = stream.emit.bind(stream);
  stream.emit = (name, ...args: unknown[]) => args[0] !== error && emit(name, ...args);
  response.destroy(isSent ? undefined : error);
  // After an error Node leaves this false, so a call of `end` that is under way would never call back.
  Reflect.defineProperty(stream, 'writableEnded', { value: true });
}

/**
 * Rule P12.8: A caller must not take a part of an event stream for the whole, so a cut fails its read. A stream that
 * its handler ends after a signal, without having written since, is cut too, because that handler only cleans up.
 *
 * It watches the handler's calls, not the socket, because compression delays writes and adds its own.
 *
 * @param isWriting See `onEventStream`. A stream that begins after the signal is told of it in that write.
 * @param onLastData Called if the handler ends the stream with data.
 * @returns a function to call at each signal
 */
function cutAtBareEnd(
  response: ServerResponse,
  cut: () => void,
  isWriting: () => boolean,
  onLastData: (bytes: number) => void,
): () => void {
  const write = response.write.bind(response) as (...args: unknown[]) => boolean;
  const end = response.end.bind(response) as (...args: unknown[]) => ServerResponse;
  let owesGoodbye = false;
  let hasEnded = false;
  response.write = (...args: unknown[]) => {
    owesGoodbye = false;
    return write(...args);
  };
  response.end = (...args: unknown[]) => {
    if (!hasEnded && hasBytes(args[0])) onLastData(Buffer.byteLength(args[0] as string));
    else if (owesGoodbye && !hasEnded) cut();
    hasEnded = true;
    return end(...args);
  };
  return () => (owesGoodbye = !isWriting());
}

export function upgradedStream(socket: Socket, { closed }: Connection): ResponseStream {
  // Browsers always offer compression, so only the server's answer, its first write, shows whether it is used.
  let isCompressed: boolean | undefined;
  const write = socket.write.bind(socket) as (...args: unknown[]) => boolean;
  socket.write = (...args: unknown[]) => {
    isCompressed ??= String(args[0]).includes('permessage-deflate');
    return write(...args);
  };
  // The guard's own end must not count as the handler's.
  const end = socket.end.bind(socket);
  const output = guardLateOutput(socket, {
    closed,
    serverListeners: listenersOf(socket, 'finish'),
  });
  /** Only the first message after a signal counts as a goodbye, and only if `ws` was idle then. */
  let writtenAtSignal: number | undefined;
  const isCompressingGoodbye = (): boolean =>
    socket.bytesWritten === writtenAtSignal && isWsCompressing(socket);
  return {
    expectGoodbye: () => {
      if (!isWsCompressing(socket)) writtenAtSignal = socket.bytesWritten;
    },
    mute: (onInput) => {
      // Node has removed its own listener, so a reset by the caller would be an uncaught error.
      socket.on('error', () => socket.destroy());
      output.mute();
      discardInput(socket, 'show-end', onInput);
    },
    stopSender: () => {
      if (socket.writable) end();
    },
    written: () => socket.bytesWritten,
    isCompressed: () => isCompressed === true,
    isCompressingGoodbye,
    cut: (isNew) => {
      output.abandon(isNew);
      socket.destroy();
    },
    cutGently: () => {
      output.abandon();
      linger(socket, end);
    },
  };
}

/** `_deflating` became `_state` in version 8.18. */
interface WsSocket {
  readonly _sender?: { readonly _state?: number; readonly _deflating?: boolean } | null;
}

/**
 * The library `ws` compresses ten messages at a time, and writes nothing of a message until all of it is done. Its
 * public `bufferedAmount` would not do, because it also counts the messages that are dropped after `close`.
 */
function isWsCompressing(socket: Socket): boolean {
  const key = Object.getOwnPropertySymbols(socket).find((each) => each.description === 'websocket');
  const sender = key && (Reflect.get(socket, key) as WsSocket | undefined)?._sender;
  return Boolean(sender?._state ?? sender?._deflating);
}

/** `server.close()` closes only the connections that are idle at that moment, and waits for the others. */
function closeWithServer(response: ServerResponse): void {
  const socket: (Socket & { readonly server?: Server | null }) | null = response.socket;
  response.once('finish', () => {
    if (socket?.server?.listening === false) linger(socket);
  });
}

/**
 * Closes only the sending side at first. Data that arrives at a closed socket provokes a reset,
 * which discards what the caller has not read yet.
 */
function linger(socket: Socket, end = (): unknown => socket.end()): void {
  const isStalled = socket.writableLength > 0;
  if (isStalled || socket.destroyed) {
    socket.destroy();
    return;
  }
  const cancelLimit = afterRealMs(lingerMs, () => socket.destroy(), { ref: false });
  socket.once('close', cancelLimit);
  end();
}

/**
 * Keeps reading, but passes nothing on. A pause would not do, because the handler could resume, and unread data
 * provokes a reset.
 */
function discardInput(input: Readable, end: 'show-end' | 'hide-end', onInput?: () => void): void {
  const push = input.push.bind(input);
  const emit = input.emit.bind(input) as (...args: unknown[]) => boolean;
  const showsEnd = end === 'show-end';
  input.push = (chunk: unknown) => {
    if (chunk === null) return showsEnd ? push(null) : true;
    onInput?.();
    return true;
  };
  input.emit = (event: string | symbol, ...args: unknown[]) =>
    event !== 'data' && (event !== 'end' || showsEnd) && emit(event, ...args);
  while (input.read() !== null);
  input.resume();
}
