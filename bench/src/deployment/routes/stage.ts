/** Where the service runs that all routes call. */

/** An election has one address, so the gRPC port has its own. The same copy leads both. */
export const grpcElection = 'payments-grpc';

/** Every copy listens on the same ports, as it would on a machine of its own. */
export interface Ports {
  readonly http: number;
  readonly grpc: number;
  /** For `GET /leader`. */
  readonly check: number;
}

/** The argument of a copy, in JSON. */
export interface RoutedCopy {
  readonly id: string;
  readonly etcd: string;
  readonly electorPort: number;
  /** The key folders of the cluster. */
  readonly keys: string;
  readonly host: string;
  readonly ports: Ports;
}

export interface Stage {
  readonly copies: readonly RoutedCopy[];
  readonly ports: Ports;
  /** The addresses at which the node answers. */
  readonly dns: string;
  readonly xds: string;
  /** For the files of the routes. */
  readonly folder: string;
}
