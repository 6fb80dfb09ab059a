/** The callers that a lane can have, each with its events. */
import { busyRates } from '../busy-caller.ts';

const usual = ['sigterm', 'kill', 'silent', 'freeze', 'store-leader', 'store-down'] as const;
const busy = ['sigterm', 'slow-sigterm', 'kill', 'freeze'] as const;

export const callerNames = ['light', 'posts', 'grpc'] as const;

export type CallerName = (typeof callerNames)[number];

export const callers = {
  light: { protocol: 'http', perSecond: 20, title: '20 POSTs a second', events: usual },
  posts: {
    protocol: 'http',
    perSecond: busyRates.posts,
    title: '500 POSTs a second',
    events: busy,
  },
  grpc: {
    protocol: 'grpc',
    perSecond: busyRates.grpc,
    title: '2,000 gRPC calls a second',
    events: busy,
  },
} as const;

/** How long the one slow call takes that a hand-over waits for. The rivals' recipe exits after 3 s. */
export const slowCallMs = 2_500;
