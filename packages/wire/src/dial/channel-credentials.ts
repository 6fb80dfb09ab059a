import { credentials, type ChannelCredentials } from '@grpc/grpc-js';

/** Credentials for plain text, which do not authenticate the server. */
export function insecureChannel(): ChannelCredentials {
  return credentials.createInsecure();
}
