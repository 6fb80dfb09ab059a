/** Stands for generated code, with JSON in place of protobuf. */
import { Client, type Metadata } from '@grpc/grpc-js';
import type { FeedEvent } from './service.js';

const path = '/shop.Feed/Events';
const write = (message: unknown) => Buffer.from(JSON.stringify(message));
const read = (bytes: Buffer) => JSON.parse(String(bytes));

export const FeedService = {
  events: {
    path,
    requestStream: false,
    responseStream: true,
    requestSerialize: write,
    requestDeserialize: read,
    responseSerialize: write,
    responseDeserialize: read,
  },
};

export class FeedClient extends Client {
  events(request: { after: number }, metadata: Metadata) {
    return this.makeServerStreamRequest<unknown, FeedEvent>(path, write, read, request, metadata);
  }
}
