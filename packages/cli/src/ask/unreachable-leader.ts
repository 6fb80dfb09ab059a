/**
 * The advice for a leader that renews its lease, but does not answer. No command replaces such a
 * leader by itself, because an operator behind a tunnel sees the same silence from a healthy one.
 */
export const unreachableLeaderAdvice =
  'callers cannot reach it either, stop its process, or else revoke its lease with etcdctl: ' +
  'see "Nobody can reach the leader" in docs/TROUBLE.md';
