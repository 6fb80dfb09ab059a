/**
 * Connects to `--address`, to report a leader whose port is closed, and a standby whose port is open. It never ends a
 * leadership. Only a refusal shows that nothing listens, because callers may reach an address that this machine cannot.
 *
 * Rule K13: `herald run` reports a leader that refuses connections at its address, unless it is handing over, and a
 * standby at whose address another program than the leader's accepts them.
 */
import { splitAddress } from '@herald/core';
import type { CandidacyRuntime } from '../candidacy-runtime.ts';
import type { Accepted } from '../health/try-address.ts';
import type { Term } from '../term/term.ts';
import type { ElectorClock } from '../time/clock.ts';

/** Each accepted connection can leave a line in the server's log, so those are rare. */
const everyMs = { usual: 5_000, suspecting: 1_000, starting: 250 } as const;
/** A server that reloads closes its port for a moment, and a former leader's may still be open. */
const findingsMin = 3;
/** A server that accepts connections here listens on all addresses of its machine. */
const spareLoopback = '127.0.0.254';

interface Watching {
  readonly clock: Pick<ElectorClock, 'nowMs' | 'sleep'>;
  readonly connect: (address: string) => Promise<Accepted | 'refused' | 'unknown'>;
  readonly signal: AbortSignal;
}

type Watched = Pick<CandidacyRuntime, 'campaign' | 'conditions' | 'election'>;

/** Watches one leadership, until its command is told to stop. */
export async function watchLeaderAddress(
  candidacy: Watched & Pick<CandidacyRuntime, 'isStarting'>,
  term: Pick<Term, 'isHandingOver'>,
  { clock, connect, signal, startTimeoutMs }: Watching & { readonly startTimeoutMs: number },
): Promise<void> {
  const { conditions, election } = candidacy;
  // A command that awaits its first check has a condition of its own.
  const isExcused = (): boolean => signal.aborted || term.isHandingOver || candidacy.isStarting;
  const startedByMs = clock.nowMs() + startTimeoutMs;
  const text = 'it leads, but its command has not opened its port yet';
  conditions.set('PORT_NOT_OPEN_YET', { election, isExcused, text });
  let [hasAccepted, refusals] = [false, 0];
  while (!signal.aborted) {
    const { address } = candidacy.campaign.profile;
    const answer = await connect(address);
    hasAccepted ||= typeof answer === 'object';
    refusals = answer === 'refused' ? refusals + 1 : 0;
    const isStarting = refusals > 0 && !hasAccepted && clock.nowMs() < startedByMs;
    if (!isStarting) conditions.clear('PORT_NOT_OPEN_YET', election);
    if (isStarting || refusals < findingsMin) conditions.clear('PORT_CLOSED', election);
    else if (!isExcused()) {
      const text = `it leads, but nothing listens at its address, ${address}, so every call is refused`;
      conditions.set('PORT_CLOSED', { election, isExcused, text });
    }
    const pace = isStarting ? 'starting' : refusals > 0 ? 'suspecting' : 'usual';
    await clock.sleep(everyMs[pace], signal);
  }
  conditions.clear('PORT_NOT_OPEN_YET', election);
  conditions.clear('PORT_CLOSED', election);
}

export async function watchStandbyAddress(
  candidacy: Watched,
  { clock, connect, signal }: Watching,
): Promise<void> {
  const { conditions, election } = candidacy;
  const isExcused = (): boolean => candidacy.campaign.state !== 'waiting';
  for (let findings = 0; !signal.aborted;) {
    const { address } = candidacy.campaign.profile;
    const leaders = isExcused() ? undefined : candidacy.campaign.line[0]?.address;
    const isFound = leaders !== undefined && (await hasSecondCopy(address, leaders, connect));
    findings = isFound && !isExcused() ? findings + 1 : 0;
    const text =
      'it is on standby, but a second copy serves at its address, ' +
      `${address}, unless a proxy keeps that port open`;
    if (findings < findingsMin) conditions.clear('SECOND_COPY', election);
    else conditions.set('SECOND_COPY', { election, isExcused, text });
    const isSuspecting = findings > 0 && findings < findingsMin;
    await clock.sleep(isSuspecting || isExcused() ? everyMs.suspecting : everyMs.usual, signal);
  }
}

/** The leader's server can have several names, and on this machine several IP addresses too. */
async function hasSecondCopy(
  own: string,
  leaders: string,
  connect: Watching['connect'],
): Promise<boolean> {
  const here = own === leaders ? undefined : await connect(own);
  if (typeof here !== 'object') return false;
  const { port } = splitAddress(own);
  const there = port === splitAddress(leaders).port ? await connect(leaders) : undefined;
  if (typeof there !== 'object') return true;
  if (there.ip === here.ip) return false;
  return !there.isOnThisMachine || (await connect(`${spareLoopback}:${port}`)) === 'refused';
}
