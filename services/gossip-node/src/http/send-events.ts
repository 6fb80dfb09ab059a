/** Answers with server-sent events, unless this process serves too many streams. */
import {
  sendProblem,
  type EventStreams,
  type HttpReply,
  type ServerEvent,
} from '@herald/program/http';

export const tooManyStreams = {
  503: { description: 'This process has reached its limit of streams; ask another member' },
} as const;

export function sendEvents(
  streams: EventStreams,
  reply: HttpReply,
  source: (signal: AbortSignal) => AsyncIterable<ServerEvent>,
): HttpReply {
  if (reply.request.method === 'HEAD') return reply.type('text/event-stream; charset=utf-8').send();
  if (streams.isFull) {
    reply.header('retry-after', '1');
    return sendProblem(reply, 503, 'too-many-watches', 'ask another member of the cluster');
  }
  streams.serve(reply, source);
  return reply;
}
