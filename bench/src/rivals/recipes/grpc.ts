/** The service over gRPC, for the busy caller. A call's request is the path that it would have over HTTP. */
import { ServerCredentials, type Client, type handleUnaryCall, type Server } from '@grpc/grpc-js';
import { port, report, type Answer } from './recipe.ts';

const method = '/bench.Payments/Pay';
const toBytes = (text: string): Buffer => Buffer.from(text);

export function listen(server: Server, pay: handleUnaryCall<string, string>): void {
  server.register(method, pay, toBytes, String, 'unary');
  server.bindAsync(`0.0.0.0:${port}`, ServerCredentials.createInsecure(), (error) => {
    if (error !== null) report(error);
  });
}

export function pay(stub: Client, path: string, deadline: number): Promise<Answer> {
  return new Promise((resolve, reject) => {
    stub.makeUnaryRequest(method, toBytes, String, path, { deadline }, (error, text = '') => {
      if (error === null) resolve({ status: 200, text: () => Promise.resolve(text) });
      else reject(error);
    });
  });
}
