/**
 * Formats the reason why a leadership ended. The stored summary has the form `label: detail`. For a lost lease, the
 * detail may repeat the label or begin with a secondary cause. Summaries stay in etcd across upgrades, so they are
 * reworded on display.
 */
import { formatSpan } from '@herald/base';

const lostLease =
  /^(etcd unreachable|refused by etcd|revoked in etcd|event loop blocked): (?:this process was (blocked for \d+ ms or more)(?:, and |$))?(.*)$/s;

/** Matches a detail that repeats its label. The closing bracket is optional, because the text may be truncated. */
const repetition =
  /^etcd (?:was unreachable|refused) \((.*?)\)?$|^etcd was slow or unreachable: (.*)$/s;

const rewordings = new Map([
  ['etcd refuses this election', "the election's keys could not be read or written"],
  ['etcd no longer knows the lease', 'the lease was gone'],
  ['the key is gone from etcd', "the leader's key was gone"],
]);

export function formatCause(summary: string): string {
  const [, label, blocked, rest = ''] = lostLease.exec(summary) ?? [];
  if (label === undefined) return summary;
  return reword(label, blocked, rest).replace(
    /(?<=\b(?:for|took) )(\d+) ms( or more)?/g,
    (_, ms: string, orMore = '') =>
      `${formatSpan(Number(ms), orMore === '' ? 'nearest' : 'down')}${String(orMore)}`,
  );
}

function reword(label: string, blocked: string | undefined, rest: string): string {
  if (label === 'event loop blocked' && blocked !== undefined) {
    return rest === '' ? `event loop ${blocked}` : `event loop ${blocked}; also, ${rest}`;
  }
  const detail = (rewordings.get(rest) ?? rest)
    .replace(repetition, '$1$2')
    .replace(/^etcd was slow: its/, 'the');
  // The text of an error begins with the endpoint: "etcd at http://…".
  const main =
    detail === '' ? label : `${label}: ${detail}`.replace(/^([^:]+): etcd at /, '$1 at ');
  return blocked === undefined ? main : `${main}; also, the process was ${blocked}`;
}
