import type { ServerInterceptingCall, ServerInterceptingCallInterface } from '@grpc/grpc-js';

/**
 * What an interceptor returns to leave a call alone. A wrapper would cost something for each message, and grpc-js uses
 * only the interface (`getServerInterceptingCall` in its `server-interceptors.ts`).
 */
export function unchanged(call: ServerInterceptingCallInterface): ServerInterceptingCall {
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment
  return call as ServerInterceptingCall;
}
