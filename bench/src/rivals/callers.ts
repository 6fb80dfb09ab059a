/** The callers that a lane can have, each with its events. */
const usual = ['sigterm', 'kill', 'silent', 'freeze', 'store-down'] as const;
const busy = ['sigterm', 'slow-sigterm', 'kill', 'freeze'] as const;

export const callerNames = ['light', 'posts', 'grpc'] as const;

export type CallerName = (typeof callerNames)[number];

export const callers = {
  light: { protocol: 'http', perSecond: 20, unit: 'POSTs', events: usual },
  posts: { protocol: 'http', perSecond: 500, unit: 'POSTs', events: busy },
  grpc: { protocol: 'grpc', perSecond: 2_000, unit: 'gRPC calls', events: busy },
} as const;

/** The calls in a lane. */
export interface Workload {
  readonly caller: CallerName;
  readonly perSecond: number;
  /** `grpc.max_concurrent_streams` of the replicas, or 0 for no limit. */
  readonly maxStreams: number;
}

/** How long the one slow call takes that a hand-over waits for. The rivals' recipe exits after 3 s. */
export const slowCallMs = 2_500;
