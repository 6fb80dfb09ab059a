import { credentials } from '@grpc/grpc-js';
import type { ChannelCredentials } from '@grpc/grpc-js';

/** Plain text, without a check of the other end. */
export function insecureChannel(): ChannelCredentials {
  return credentials.createInsecure();
}
