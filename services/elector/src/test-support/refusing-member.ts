/** A member of etcd that answers every call with one refusal, as a learner does. */
import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { portOf } from '@herald/testbed';

interface RefusingMember extends AsyncDisposable {
  readonly endpoint: string;
  /** Paths of the calls that it refused. */
  readonly refused: readonly string[];
}

/** @param code A gRPC status code. */
export async function startRefusingMember(code: number, message: string): Promise<RefusingMember> {
  const refused: string[] = [];
  const status = { 'grpc-status': String(code), 'grpc-message': message };
  const server = createServer().listen(0, '127.0.0.1');
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    refused.push(String(headers[':path']));
    stream.on('error', () => undefined).resume();
    const fields = { ':status': 200, 'content-type': 'application/grpc', ...status };
    stream.respond(fields, { endStream: true });
  });
  await once(server, 'listening');
  return {
    endpoint: `http://127.0.0.1:${portOf(server)}`,
    refused,
    [Symbol.asyncDispose]: async () => {
      await server[Symbol.asyncDispose]();
    },
  };
}
