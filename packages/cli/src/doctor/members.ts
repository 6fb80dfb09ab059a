/** Whether the members that were named can be reached, and whether their clocks tick as ours does. */
import { setTimeout as sleep } from 'node:timers/promises';
import { counted, messageOf, parseElectionName } from '@herald/core';
import type { Address } from '@herald/core';
import { monotonicNowMs, timeLimit } from '@herald/program/clock';
import type { Connection } from '../ask/asking.ts';
import { formatSpan } from '../output.ts';
import { finding } from './finding.ts';
import type { Finding } from './finding.ts';

export interface Questions {
  readonly transport: Connection['transport'];
  readonly signal: AbortSignal;
  /** For each question. */
  readonly timeoutMs: number;
}

const remedies: readonly (readonly [RegExp, string])[] = [
  [
    /refused/,
    'nothing listens there: start the member, or correct the port (electors: 7400, nodes: 7410)',
  ],
  [/unknown/, 'correct the name, or repair DNS on this machine'],
  [/no way to that host/, 'check the routes and firewalls between this machine and that one'],
  [/did not answer/, 'check whether its process hangs, or a firewall drops packets to it'],
  [
    /TLS|certificate|--insecure/,
    'both ends need keys of the same cluster: "herald certs" writes them',
  ],
];

/** Reads a member's clock; any election will do. */
const anyElection = parseElectionName('any');

export async function checkMember(address: Address, questions: Questions): Promise<Finding[]> {
  const { signal, timeoutMs, transport } = questions;
  using limit = timeLimit(timeoutMs, signal);
  try {
    const startedAtMs = monotonicNowMs();
    const call = { signal: limit.signal };
    const { cluster, members } = await transport.members(address, call);
    const tookMs = monotonicNowMs() - startedAtMs;
    const own = members.find(({ self }) => self)?.contact.nodeId ?? 'a member';
    const found = `${own} of cluster ${cluster} answers in ${formatSpan(tookMs)}, and knows ${counted(members.length, 'member')}`;
    return [finding('member', address, found), await checkClock(address, questions)];
  } catch (error) {
    signal.throwIfAborted();
    const reason = messageOf(error);
    const found = limit.signal.aborted ? `did not answer within ${formatSpan(timeoutMs)}` : reason;
    const remedy = remedies.find(([pattern]) => pattern.test(found))?.[1];
    return [finding('member', address, found, remedy ?? 'check the log of that member')];
  }
}

/** Between two readings: long enough to tell a hundredth on a quiet network. */
const clockSpanMs = 1_000;
const readingsEach = 3;
/** Leaders keep a tenth of the lease as a margin; no clock that is in order comes near this. */
const rateErrorMax = 0.02;

interface ClockReading {
  readonly remoteMs: number;
  readonly localMs: number;
  /** How far the two may be apart at most. */
  readonly errorMs: number;
}

/** Leases and ages rely on clocks of the same rate; nobody relies on the time of day. */
async function checkClock(address: Address, questions: Questions): Promise<Finding> {
  const first = await readClock(address, questions);
  await sleep(clockSpanMs, undefined, { signal: questions.signal });
  const second = await readClock(address, questions);
  const { errorShare, rate } = compareClocks(first, second);
  const percent = (share: number): string => `${(share * 100).toFixed(1)} %`;
  const excess = Math.abs(rate - 1);
  if (excess - errorShare <= rateErrorMax) {
    return finding(
      'clock',
      address,
      `ticks as ours does, to within ${percent(excess + errorShare)}`,
    );
  }
  return finding(
    'clock',
    address,
    `ticks ${percent(excess)} ${rate > 1 ? 'faster' : 'slower'} than ours`,
    'repair the clock source of the wrong machine (virtual machines: kvm-clock or tsc). Until then leases are not reliable',
  );
}

export function compareClocks(
  first: ClockReading,
  second: ClockReading,
): { readonly rate: number; readonly errorShare: number } {
  const localMs = second.localMs - first.localMs;
  // A member's clock comes as 32 bits, which run over.
  const remoteMs = (second.remoteMs - first.remoteMs) | 0;
  return { rate: remoteMs / localMs, errorShare: (first.errorMs + second.errorMs) / localMs };
}

/** The quickest of a few answers says most. */
async function readClock(
  address: Address,
  { signal, timeoutMs, transport }: Questions,
): Promise<ClockReading> {
  const readings: ClockReading[] = [];
  while (readings.length < readingsEach) {
    const sentAtMs = monotonicNowMs();
    using limit = timeLimit(timeoutMs, signal);
    const call = { signal: limit.signal };
    const request = { election: anyElection, minVersion: undefined };
    const { sentAtMs: remoteMs } = await transport.lookup(address, request, call);
    const roundTripMs = monotonicNowMs() - sentAtMs;
    // Whole milliseconds, rounded down.
    readings.push({ remoteMs, localMs: sentAtMs + roundTripMs / 2, errorMs: roundTripMs / 2 + 1 });
  }
  return readings.reduce((best, each) => (each.errorMs < best.errorMs ? each : best));
}
