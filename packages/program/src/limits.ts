/** Every bound of a Herald process that is not part of the protocol, with its reason. */
export const processLimits = {
  /** From the first stop signal (or the end of main) to the last resource closed. Docker kills after 10 s. */
  shutdownTimeoutMs: 9_000,
  /**
   * A second signal this soon after the first counts as the same request to stop, because `npm`
   * forwards Ctrl-C to a child that has already received it from the terminal.
   */
  repeatedSignalWindowMs: 500,
  /** Time for a command's last action after a second signal, such as giving a lease back. */
  secondSignalTimeoutMs: 1_000,
  /** The total size of the log lines that may wait for a slow reader. Further lines are dropped. */
  logBufferBytesMax: 1_048_576,
  /** How long an ending process waits for its log reader. */
  logFlushTimeoutMs: 1_000,
  /**
   * How much longer it waits for a read or write that has begun, before it kills itself. A busy disk
   * can take minutes, and the kill would turn a success into exit code 137.
   */
  slowFileMs: 300_000,
  /** What remains of that wait after a stop signal or an uncaught error, or if only a log's reader is awaited. */
  stuckFileMs: 2_000,
  /**
   * The most causes of an error that the one-line message for the operator contains. The log has
   * all of them.
   */
  describedCausesMax: 5,
  /** The most values of a repeatable option, unless the option's definition sets another limit. */
  listItemsMax: 256,
  /** Columns of `--help`: the narrowest usual terminal. */
  helpColumns: 80,
  /** No route takes a large body. */
  httpBodyBytesMax: 16_384,
  /**
   * The longest parameter in a URL path. It is twice the longest valid name, so that a name that is
   * too long gets an error that says so, instead of 404.
   */
  httpParameterCharactersMax: 256,
  /** Time from the first byte of a request to its last, so that slow senders do not hold connections. */
  httpRequestTimeoutMs: 5_000,
  /** Requests on one connection. Pipelined requests are kept in memory. */
  httpRequestsPerConnectionMax: 100,
  /**
   * Idle time between two requests on one connection. Scrapers come every 10 to 60 s, and can
   * reconnect.
   */
  httpKeepAliveTimeoutMs: 5_000,
  /**
   * The most open connections, for probes, scrapers, callers of `/v1` and watchers together. Each
   * takes some 15 kB, so all of them take 15 MB.
   */
  httpConnectionsMax: 1_024,
  /** With more open connections, none is kept alive after its answer. That leaves room for health probes. */
  httpKeptConnectionsMax: 768,
  /**
   * The most open event streams. They may take only a quarter of the connections, so that watchers
   * never lock out health probes.
   */
  httpEventStreamsMax: 256,
  /** Interval of heartbeats on idle streams. Proxies close idle connections after a minute. */
  httpHeartbeatMs: 15_000,
  /** How long the reader of a stream may read nothing before it is disconnected. */
  httpStallTimeoutMs: 60_000,
  /** How soon readers reconnect. The default of browsers is 3 s. */
  httpEventRetryMs: 1_000,
  /** How long a process that ends waits for readers to read the end of their streams. */
  httpEndTimeoutMs: 500,
} as const;
