/** A channel that reaches one elector or none, although its address may be that of a balancer (K3). */
import {
  connectivityState,
  InterceptingCall,
  type ChannelInterface,
  type Interceptor,
} from '@grpc/grpc-js';
import { addresseeKey } from '@herald/wire';

/** Names the elector in each request, because a balancer that understands HTTP/2 routes each one by itself. */
export function addressedTo(electorId: string): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, listener, next) => {
        metadata.set(addresseeKey, electorId);
        next(metadata, listener);
      },
    });
}

/** Electors of earlier builds ignore that name, so the channel must not connect a second time. */
export function closeWithFirstConnection(channel: ChannelInterface): void {
  const state = channel.getConnectivityState(false);
  if (state === connectivityState.SHUTDOWN) return;
  channel.watchConnectivityState(state, Infinity, () => {
    if (state === connectivityState.READY) channel.close();
    else closeWithFirstConnection(channel);
  });
}
