import { Client, type CallOptions, type ClientUnaryCall, type ServiceError } from '@grpc/grpc-js';

type Answer = (error: ServiceError | null, ticket?: { readonly number: number }) => void;

export declare class TicketsClient extends Client {
  draw(request: { readonly count: number }, options: CallOptions, answer: Answer): ClientUnaryCall;
}
