/**
 * Adapts grpc-js's client and server duplex streams to `FrameStream`, the interface that a link
 * uses.
 */
import {
  status,
  type ClientDuplexStream,
  type ServerDuplexStream,
  type ServiceError,
} from '@grpc/grpc-js';
import type { CloseCause } from '@herald/core';
import type { ReceivedMessage, SentMessage } from '@herald/wire';
import type { FrameStream } from './link-stream.ts';

/** @param closeChannel Closes the channel of the stream. Called after the stream has ended. */
export function dialedStream(
  call: ClientDuplexStream<SentMessage, ReceivedMessage>,
  closeChannel: () => void,
): FrameStream {
  let reason = 'stream ended';
  let cause: CloseCause = 'ended';
  call.on('error', (error: ServiceError) => {
    reason = `${status[error.code]}: ${error.details}`;
    // PERMISSION_DENIED comes from a running peer, so the link does not count as lost.
    cause = error.code === status.PERMISSION_DENIED ? 'ended' : 'lost';
  });
  return {
    ...commonStreamMethods(call),
    abort: () => {
      call.cancel();
      closeChannel();
    },
    onEnd: (listener) => {
      // 'status' is always the last event: after the data, an error or a cancellation.
      call.on('status', () => {
        closeChannel();
        // Wait, because grpc-js emits the error event after the status event, in the same turn of
        // the event loop.
        setImmediate(() => {
          listener(reason, cause);
        });
      });
    },
  };
}

export function acceptedStream(
  call: ServerDuplexStream<ReceivedMessage, SentMessage>,
): FrameStream {
  let hasEnded = false;
  return {
    ...commonStreamMethods(call),
    abort: (reason = 'link aborted') => {
      // Emitting an error is how a grpc-js server ends a stream with an error status. The server
      // has no way to reset a stream.
      call.emit('error', { code: status.ABORTED, details: reason });
    },
    onEnd: (listener) => {
      const end = (reason: string, cause: CloseCause): void => {
        if (hasEnded) return;
        hasEnded = true;
        listener(reason, cause);
      };
      call.on('end', () => {
        // Wait before reporting a graceful end. A broken connection also ends the stream, and
        // grpc-js then cancels the stream in the same turn of the event loop.
        setImmediate(() => {
          end('peer ended the stream', 'ended');
          call.end();
        });
      });
      call.on('cancelled', () => {
        end('peer is gone', 'lost');
      });
      call.on('error', (error: Error) => {
        end(error.message, 'lost');
      });
      call.on('close', () => {
        end('stream closed', 'lost');
      });
    },
  };
}

type DuplexCall =
  | ClientDuplexStream<SentMessage, ReceivedMessage>
  | ServerDuplexStream<ReceivedMessage, SentMessage>;

/**
 * P3.4: `write` always signals backpressure until its message has been written. Otherwise grpc-js would buffer 16
 * messages, and write only one or two per event loop iteration. With backpressure, pushes queue up in `LinkStream`,
 * which combines them into one message.
 */
function commonStreamMethods(call: DuplexCall): Omit<FrameStream, 'abort' | 'onEnd'> {
  let drainListener: (() => void) | undefined;
  const onWritten = (error?: Error | null): void => {
    if (!error) drainListener?.();
  };
  return {
    write: (message) => {
      call.write(message, onWritten);
      return false;
    },
    end: () => {
      call.end();
    },
    onMessage: (listener) => {
      call.on('data', listener);
    },
    onDrain: (listener) => {
      drainListener = listener;
    },
  };
}
