/** The service over gRPC, for the busy caller. A call's request is the path that it would have over HTTP. */
import { ServerCredentials, type Client, type handleUnaryCall, type Server } from '@grpc/grpc-js';
import type { PartyOptions } from '../party-main.ts';
import { port, report, type Answer } from './recipe.ts';

const method = '/bench.Payments/Pay';
const toBytes = (text: string): Buffer => Buffer.from(text);
const { maxStreams } = (JSON.parse(process.argv[2] ?? '') as PartyOptions).workload;

/** The servers of all systems have the same limit. */
export const serverOptions = maxStreams > 0 ? { 'grpc.max_concurrent_streams': maxStreams } : {};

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
