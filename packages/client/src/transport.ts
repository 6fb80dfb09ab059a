/**
 * The line between what the client decides and how it talks. The client calls these few functions
 * and knows nothing of gRPC; a transport moves questions and answers and decides nothing.
 */
import type { Address } from '@herald/core';
import type {
  ConfirmRequest,
  ConfirmResponse,
  ConvergenceAnswer,
  ConvergenceRequest,
  GetLeaderRequest,
  JobInfo,
  JobList,
  JobOrderRequest,
  JobRequest,
  LeaderAnswer,
  MemberList,
  RaiseLineageRequest,
  RaiseLineageResponse,
  SetPausedRequest,
  StatusRequest,
  StatusResponse,
  StepDownRequest,
  StepDownResponse,
  WatchLeaderRequest,
} from '@herald/wire';

export interface TransportCall {
  /** Ends the question at once; time-outs arrive this way, too. */
  readonly signal: AbortSignal;
}

/** A few reachable nodes and electors, the member that answers, and the members at `addresses`. */
export interface MemberSample {
  readonly sampleSize: number;
  readonly addresses?: readonly Address[];
}

/**
 * Questions to nodes. Each rejects with a `HeraldClientError`: `REJECTED` when the other end
 * understood and refused, else `UNREACHABLE`. Anything else that is thrown counts as `UNREACHABLE`.
 */
export interface Transport extends AsyncDisposable {
  lookup(endpoint: Address, request: GetLeaderRequest, call: TransportCall): Promise<LeaderAnswer>;
  /** With renewals a node says something every second. Ends, or throws, when it or the connection goes away. */
  watch(
    endpoint: Address,
    request: WatchLeaderRequest,
    call: TransportCall,
  ): AsyncIterable<LeaderAnswer>;
  /** All members. If `sample` is given, the answer may be limited to that. */
  members(endpoint: Address, call: TransportCall, sample?: MemberSample): Promise<MemberList>;
  convergence(
    endpoint: Address,
    request: ConvergenceRequest,
    call: TransportCall,
  ): Promise<ConvergenceAnswer>;
  /** Asks the elector beside the leader. */
  confirm(elector: Address, request: ConfirmRequest, call: TransportCall): Promise<ConfirmResponse>;
}

/** A transport that serves one client only, which can therefore say which connections it needs. */
export interface OwnTransport extends Transport {
  /** Closes all other connections to members, each as soon as nothing is asked on it. */
  keepOnly?(endpoints: readonly Address[]): void;
}

/** Questions of an operator to an elector. */
export interface OperatorTransport extends AsyncDisposable {
  status(elector: Address, request: StatusRequest, call: TransportCall): Promise<StatusResponse>;
  stepDown(
    elector: Address,
    request: StepDownRequest,
    call: TransportCall,
  ): Promise<StepDownResponse>;
  setPaused(
    elector: Address,
    request: SetPausedRequest,
    call: TransportCall,
  ): Promise<StatusResponse>;
  raiseLineage(
    elector: Address,
    request: RaiseLineageRequest,
    call: TransportCall,
  ): Promise<RaiseLineageResponse>;
  /** A transport without them cannot ask about jobs. */
  getJob?(elector: Address, request: JobRequest, call: TransportCall): Promise<JobInfo>;
  forgetRuns?(elector: Address, request: JobRequest, call: TransportCall): Promise<JobInfo>;
  listJobs?(elector: Address, call: TransportCall): Promise<JobList>;
  orderJob?(elector: Address, request: JobOrderRequest, call: TransportCall): Promise<JobInfo>;
}
