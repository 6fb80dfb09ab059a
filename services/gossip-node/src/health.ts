/**
 * The standard gRPC health service of a node. It reports on two service names:
 *
 * - `''` (liveness): SERVING until the node stops, because a restart would not fix any other problem.
 * - `herald.v1.Node` (readiness): also NOT_SERVING while the node is isolated, which means that it knows other members
 *   but has had no link for a while. An isolated node correctly reports its records as expired, but load balancers
 *   should prefer nodes with current records.
 */
import type { Server } from '@grpc/grpc-js';
import { HealthImplementation, type ServingStatus } from 'grpc-health-check';

/** How often isolation is checked. It takes seconds until a node counts as isolated. */
const isolationCheckIntervalMs = 1_000;

const nodeServiceName = 'herald.v1.Node';

export class NodeHealth {
  readonly #health = new HealthImplementation({ '': 'SERVING', [nodeServiceName]: 'SERVING' });
  #nodeStatus: ServingStatus = 'SERVING';
  #timer: NodeJS.Timeout | undefined;

  addTo(server: Server): void {
    this.#health.addToServer(server);
  }

  /** Updates the status until `stop` is called. */
  follow(isIsolated: () => boolean): void {
    this.#timer = setInterval(() => {
      this.#setNodeStatus(isIsolated() ? 'NOT_SERVING' : 'SERVING');
    }, isolationCheckIntervalMs);
    // The server keeps the process alive. This timer must not.
    this.#timer.unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#setNodeStatus('NOT_SERVING');
    this.#health.setStatus('', 'NOT_SERVING');
  }

  #setNodeStatus(status: ServingStatus): void {
    if (status === this.#nodeStatus) return;
    this.#nodeStatus = status;
    this.#health.setStatus(nodeServiceName, status);
  }
}
