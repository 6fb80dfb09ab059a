/**
 * The grpc-js options of Herald's channels and servers.
 *
 * Rule P6.6: If either end of a connection vanishes without closing it, the other end closes it within 40 s.
 */
import type { ChannelOptions } from '@grpc/grpc-js';
import { limits } from '@herald/core';
import { wireBounds } from '../base/bounds.ts';

const common = {
  // By default grpc-js waits from 1 s up to 120 s before it redials, but members usually come back
  // sooner than that.
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 2_000,
  // A host that cannot be reached may have another address by now. By default grpc-js looks the
  // name up only every 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 1_000,
  // The gossip layer and the client do their own retries, because they know what is safe to repeat.
  'grpc.enable_retries': 0,
  // A member's address is dialled as given: grpc-js neither looks up a service config in a DNS TXT
  // record nor uses an HTTP proxy.
  'grpc.service_config_disable_resolution': 1,
  'grpc.enable_http_proxy': 0,
  // With TLS, members are identified by the URI in their certificates, not by host names. Without
  // this override grpc-js would send an IP address as SNI, and Node would warn about it.
  'grpc.ssl_target_name_override': 'herald',
  // Channelz is not used, and its counters add a cost to every message.
  'grpc.enable_channelz': 0,
} as const;

export const channelOptions = {
  /** For the one long stream between two members. Each link has a connection of its own. */
  link: {
    ...common,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.max_receive_message_length': limits.frameBytesMax,
    'grpc.max_send_message_length': limits.frameBytesMax,
  },
  /** For requests to members and electors. The clients of one process share connections. */
  query: {
    ...common,
    // P5.10: requests fail at once during this pause, which adds to the client's own.
    'grpc.max_reconnect_backoff_ms': 750,
    'grpc.max_receive_message_length': wireBounds.answerBytesMax,
    'grpc.max_send_message_length': wireBounds.listRequestBytesMax,
    // A balancer can drop a connection silently, and TCP then retries for a quarter of an hour. So
    // a connection in use is pinged, and replaced after 20 s without an answer. Like all grpc-js
    // servers, members accept pings at any rate.
    'grpc.keepalive_time_ms': 10_000,
    'grpc.keepalive_timeout_ms': 10_000,
  },
  /** For `new grpc.Server(…)`: nothing that Herald receives is larger than a frame. */
  server: {
    // Channelz stays on here: without it grpc-js 1.14 keeps no list of its sessions, and
    // tryShutdown and forceShutdown leave every connection open.
    'grpc.max_receive_message_length': limits.frameBytesMax,
    'grpc.max_send_message_length': wireBounds.answerBytesMax,
    // Node's default is four billion. Further streams are queued at the client, so the 4,096
    // watches of a node must leave room for other requests, even if all share one connection.
    'grpc.max_concurrent_streams': 4_096 + 1_024,
    // Megabytes per connection, enough for four of the largest answers. grpc-js sets no limit by
    // default. Above the limit, the connection accepts no new streams.
    'grpc-node.max_session_memory': 64,
    // If a machine vanishes, TCP takes a quarter of an hour to notice, and the server keeps that
    // machine's watches allocated meanwhile. So the server pings each connection. A ping costs 60
    // bytes each way, which is little compared with the heartbeats between members. grpc-js accepts
    // pings from clients at any rate.
    'grpc.keepalive_time_ms': 20_000,
    'grpc.keepalive_timeout_ms': 10_000,
    // A connection without a call for five minutes is closed. The client redials when it needs to.
    'grpc.max_connection_idle_ms': 300_000,
  },
} as const satisfies Record<string, ChannelOptions>;
