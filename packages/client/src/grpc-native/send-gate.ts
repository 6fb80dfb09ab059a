/**
 * Delays a stub's call between the choice of its connection and its sending, for the backlog and for `verify`. grpc-js
 * waits there for the connection's call credentials, and picks again if the connection is then not ready. Leaving the
 * call in the channel's queue instead would cost a pass over all waiting calls for each one that leaves.
 */
import { CallCredentials, connectivityState, Metadata, type experimental } from '@grpc/grpc-js';

type Subchannel = experimental.SubchannelInterface;

/**
 * @param open Resolves when the call may go on, and never rejects.
 * @param maySend Asked right before the call is sent. If not, the call is picked again.
 */
export function gated(
  subchannel: Subchannel,
  open: () => Promise<void>,
  maySend: () => boolean,
): Subchannel {
  const gate = CallCredentials.createFromMetadataGenerator((_, done) => {
    void open().then(() => done(null, new Metadata()));
  });
  const overrides: Partial<Subchannel> = {
    getCallCredentials: () => subchannel.getCallCredentials().compose(gate),
    getConnectivityState: () =>
      maySend() ? subchannel.getConnectivityState() : connectivityState.IDLE,
    getRealSubchannel: () => subchannel.getRealSubchannel(),
  };
  // `BaseSubchannelWrapper` would leave a listener on the connection for each call.
  return Object.assign(Object.create(subchannel) as Subchannel, overrides);
}
