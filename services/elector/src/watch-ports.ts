/**
 * Reports a library's leader that publishes an address at which nothing listens, such as a mistyped port. That is only
 * a warning, because the service may speak UDP.
 *
 * Rule K16: A library's elector connects to a published address only while it leads, and never again once a connection
 * there was accepted. It reports only repeated refusals.
 */
import { tryRead } from '@herald/base';
import { parseAddress } from '@herald/core';
import { runtimeOf } from './candidacy.ts';
import type { Elector } from './elector.ts';
import { tryAddress } from './health/try-address.ts';
import { processClock } from './time/clock.ts';

/** A server that listens only after it has become the leader has this long, because one refusal does not count. */
const probeEveryMs = 3_000;

export function watchPorts(
  { elections, member }: Elector,
  connect = tryAddress,
  clock = processClock,
): void {
  const campaigns = elections.map((each) => runtimeOf(each).campaign);
  /** By address. -1 means that a connection was accepted. */
  let refusals = new Map<string, number>();
  let nextAtMs = -Infinity;
  // One address follows the other, so that a thousand elections need only one socket.
  const probe = async (): Promise<void> => {
    nextAtMs = Infinity;
    for (const [address, count] of [...refusals]) {
      // `proclaim` also takes a text that is not host:port.
      if (count < 0 || !refusals.has(address) || !tryRead(() => parseAddress(address))) continue;
      const answer = await connect(address, member.closing);
      refusals.set(address, answer === 'refused' ? count + 1 : answer === 'unknown' ? 0 : -1);
    }
    nextAtMs = clock.nowMs() + probeEveryMs;
  };
  member.conditions.watch(() => {
    const before = refusals;
    refusals = new Map();
    for (const { election, openTerm, profile } of campaigns) {
      const { address, electorAddress } = profile;
      const count = before.get(address) ?? 0;
      if (count < 0 || (openTerm && address !== electorAddress)) refusals.set(address, count);
      const text = `it leads, but its address ${address} refuses connections, so no caller reaches it`;
      if (openTerm && count > 1) member.conditions.set('ADDRESS_REFUSES', { election, text });
      else member.conditions.clear('ADDRESS_REFUSES', election);
    }
    if (refusals.size > 0 && clock.nowMs() >= nextAtMs) void probe();
  });
}
