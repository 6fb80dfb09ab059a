/**
 * Reports a library's leader that publishes an address at which nothing listens, such as a mistyped port. That is only
 * a warning, because the service may speak UDP.
 *
 * Rule K16: A library's elector checks a published address only while it leads, and only until a check finds no
 * refusal. It reports repeated refusals, and does not connect to a listening service.
 */
import { tryRead } from '@herald/base';
import { parseAddress } from '@herald/core';
import { runtimeOf } from './candidacy.ts';
import type { Elector } from './elector.ts';
import { isOwnPortClosed } from './health/try-address.ts';
import { processClock } from './time/clock.ts';

/** A server that listens only after it has become the leader has this long, because one refusal does not count. */
const probeEveryMs = 3_000;

interface DenoGlobal {
  readonly permissions: { querySync(query: object): { readonly state: string } };
}

export function watchPorts(
  { elections, member }: Elector,
  isClosed = isOwnPortClosed,
  clock = processClock,
): void {
  // With a list of allowed hosts, Deno would block the process to ask for another.
  const deno = (globalThis as { Deno?: DenoGlobal }).Deno;
  if (deno && deno.permissions.querySync({ name: 'net' }).state !== 'granted') return;
  const campaigns = elections.map((each) => runtimeOf(each).campaign);
  /** By address. -1 means that its check is over. */
  let refusals = new Map<string, number>();
  let nextAtMs = -Infinity;
  // One address follows the other, so that a thousand elections need only one socket.
  const probe = async (): Promise<void> => {
    nextAtMs = Infinity;
    for (const [address, count] of [...refusals]) {
      // `proclaim` also takes a text that is not host:port.
      if (count < 0 || !refusals.has(address) || !tryRead(() => parseAddress(address))) continue;
      // The first check does not dial, because a service may begin to listen at that very moment.
      refusals.set(address, (await isClosed(address, member.closing, count > 0)) ? count + 1 : -1);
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
