/**
 * Queues clients' requests for later turns of the event loop, because Node serves all ready sockets in one turn,
 * however long that takes. Refusing alone would not shorten the turns, because a refusal costs almost as much as an
 * answer. But it tells the client to back off, so requests that have waited for long are refused.
 *
 * Rule P13.5: A crowd of clients cannot occupy the event loop so much that the lease or the user's service suffers.
 * Only their new `GetLeader` and `WatchLeader` calls wait. In plain text, an operator counts as a client.
 */
import {
  Metadata,
  ServerInterceptingCall,
  status,
  type ServerInterceptingCallInterface,
  type ServerInterceptor,
} from '@grpc/grpc-js';
import { LogThrottle, nodeService } from '@herald/wire';
import type { MemberLogger } from './options.ts';
import { unchanged } from './unchanged-call.ts';

export const questionLimits = {
  /**
   * How many client requests one turn of the event loop may always serve. They take some 6 ms of
   * CPU.
   */
  perTurn: 16,
  /**
   * A turn of the event loop serves this share of the waiting requests, if that is more than
   * `perTurn`. So the queue holds at most the requests that arrive in four turns.
   */
  sharePerTurn: 1 / 4,
  /**
   * A request that has waited longer than this is refused. Clients give up after 1 s by default, so
   * the refusal must reach them before then.
   */
  waitMsMax: 200,
  /**
   * Nothing is refused unless more than this many connections wait, because a few callers cannot be
   * the cause of an overload.
   */
  handful: 16,
  /**
   * One in this many overdue requests is answered instead of refused, so that a crowd of clients
   * gradually gets served.
   */
  answerEvery: 8,
  /**
   * How long a refused client is asked to wait before it retries. A client's calls time out after
   * 5 s by default, so it can still ask again in time.
   */
  pushbackMs: 2_000,
} as const;

/**
 * The list of members never waits, because a client asks for it only after an answer, and needs it to move to a node.
 */
const paths = new Set([nodeService.getLeader.path, nodeService.watchLeader.path]);

const metadata = new Metadata();
metadata.set('grpc-retry-pushback-ms', String(questionLimits.pushbackMs));
const refusal = {
  code: status.RESOURCE_EXHAUSTED,
  details: 'this member is overloaded; ask another one',
  metadata,
};

interface Question {
  readonly call: ServerInterceptingCallInterface;
  readonly peer: string;
  readonly sinceMs: number;
  readonly answer: () => void;
}

export class QuestionQueue {
  readonly #isClient: (call: ServerInterceptingCallInterface) => boolean;
  readonly #logger: MemberLogger;
  readonly #nowMs: () => number;
  readonly #afterTurn: (callback: () => void) => void;
  readonly #throttle: LogThrottle;
  readonly #waiting: Question[] = [];
  /**
   * How many requests were served in this turn of the event loop. While the count is above 0, a
   * callback is scheduled for the end of the turn.
   */
  #served = 0;
  #overdue = 0;

  /** @param isClient False for callers that are known to be operators or members. They never wait. */
  constructor(
    isClient: (call: ServerInterceptingCallInterface) => boolean,
    logger: MemberLogger,
    nowMs: () => number,
    afterTurn: (callback: () => void) => void = (callback) => setImmediate(callback),
  ) {
    this.#isClient = isClient;
    this.#logger = logger;
    this.#nowMs = nowMs;
    this.#afterTurn = afterTurn;
    this.#throttle = new LogThrottle(nowMs);
  }

  /**
   * Queues a call before its request is read. If the caller cancels a queued call, it is harmless
   * to start or refuse the call later, because grpc-js ignores both.
   */
  readonly interceptor: ServerInterceptor = ({ path }, call) => {
    if (!paths.has(path)) return unchanged(call);
    if (this.#served < questionLimits.perTurn && this.#waiting.length === 0) {
      this.#count(1);
      return unchanged(call);
    }
    if (!this.#isClient(call)) return unchanged(call);
    return new ServerInterceptingCall(call, {
      start: (answer) => {
        this.#waiting.push({ call, peer: call.getPeer(), sinceMs: this.#nowMs(), answer });
      },
    });
  };

  #count(questions: number): void {
    if (this.#served === 0) {
      this.#afterTurn(() => {
        this.#nextTurn();
      });
    }
    this.#served += questions;
  }

  #nextTurn(): void {
    const { answerEvery, perTurn, sharePerTurn, waitMsMax } = questionLimits;
    this.#served = 0;
    const [oldest] = this.#waiting;
    if (oldest === undefined) return;
    const overdueMs = this.#nowMs() - waitMsMax;
    const isOverloaded = oldest.sinceMs < overdueMs && this.#hasCrowd();
    const due = this.#waiting.splice(0, Math.max(perTurn, this.#waiting.length * sharePerTurn));
    this.#count(due.length);
    for (const { answer, call, sinceMs } of due) {
      const isOverdue = isOverloaded && sinceMs < overdueMs;
      if (isOverdue && this.#overdue++ % answerEvery !== 0) this.#refuse(call);
      else answer();
    }
  }

  #hasCrowd(): boolean {
    const peers = new Set<string>();
    return this.#waiting.some(({ peer }) => peers.add(peer).size > questionLimits.handful);
  }

  #refuse(call: ServerInterceptingCallInterface): void {
    call.sendStatus(refusal);
    const suppressed = this.#throttle.admit('refused');
    if (suppressed === undefined) return;
    const fields = { waiting: this.#waiting.length, suppressed };
    this.#logger.warn(fields, 'overloaded: questions of clients are refused');
  }
}
