/** grpc-js's two kinds of duplex stream, as the one `FrameStream` that a link needs. */
import { status } from '@grpc/grpc-js';
import type { ClientDuplexStream, ServerDuplexStream, ServiceError } from '@grpc/grpc-js';
import type { CloseCause } from '@herald/core';
import type { ReceivedMessage, SentMessage } from '@herald/wire';
import type { FrameStream } from './link-stream.ts';

/** @param release Closes the channel of the stream. Called after the stream has ended. */
export function dialedStream(
  call: ClientDuplexStream<SentMessage, ReceivedMessage>,
  release: () => void,
): FrameStream {
  let reason = 'stream ended';
  let cause: CloseCause = 'ended';
  call.on('error', (error: ServiceError) => {
    reason = `${status[error.code]}: ${error.details}`;
    // The member has answered, so it is alive.
    cause = error.code === status.PERMISSION_DENIED ? 'ended' : 'lost';
  });
  return {
    ...framesOf(call),
    abort: () => {
      call.cancel();
      release();
    },
    onEnd: (listener) => {
      // 'status' is always the last event: after the data, an error or a cancellation.
      call.on('status', () => {
        release();
        // The error event is emitted after the status event in the same turn.
        setImmediate(() => {
          listener(reason, cause);
        });
      });
    },
  };
}

/** A stream that another member has opened. */
export function acceptedStream(
  call: ServerDuplexStream<ReceivedMessage, SentMessage>,
): FrameStream {
  let over = false;
  return {
    ...framesOf(call),
    abort: (reason = 'link aborted') => {
      // This is how grpc-js ends a server's stream with an error status. It cannot reset one.
      call.emit('error', { code: status.ABORTED, details: reason });
    },
    onEnd: (listener) => {
      const end = (reason: string, cause: CloseCause): void => {
        if (over) return;
        over = true;
        listener(reason, cause);
      };
      call.on('end', () => {
        // A connection that breaks also ends the stream, and cancels it within the same turn.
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

function framesOf(call: DuplexCall): Omit<FrameStream, 'abort' | 'onEnd'> {
  return {
    write: (message) => call.write(message),
    end: () => {
      call.end();
    },
    onMessage: (listener) => {
      call.on('data', listener);
    },
    onDrain: (listener) => {
      call.on('drain', listener);
    },
  };
}
