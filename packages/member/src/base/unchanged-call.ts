import type { ServerInterceptingCall, ServerInterceptingCallInterface } from '@grpc/grpc-js';

/**
 * Lets an interceptor pass a call through unchanged. Returns the call itself, because a wrapper would add a cost to
 * each message. The cast is safe, because grpc-js uses only the interface (`getServerInterceptingCall` in its
 * `server-interceptors.ts`).
 */
export function unchanged(call: ServerInterceptingCallInterface): ServerInterceptingCall {
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment
  return call as ServerInterceptingCall;
}
