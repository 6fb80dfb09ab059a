/** What an operator tells an elector: `herald step-down`, `herald pause` and `herald resume`. */
import { createOperator } from '@herald/client';
import { parseNodeId } from '@herald/core';
import { exitCodes, onOff, parsedBy, ProcessError, text } from '@herald/program';
import type { ParsedOptions } from '@herald/program';
import type { StatusResponse, StepDownResponse } from '@herald/wire';
import { toLine } from '../output.ts';
import { electionState, electorState } from '../status/cluster-state.ts';
import { leaderText } from '../status/status.ts';
import {
  askCommand,
  connect,
  election,
  elector,
  join,
  json,
  openClient,
  security,
  timeout,
} from './asking.ts';
import type { Asking } from './asking.ts';
import { awaitHandOver } from './await-hand-over.ts';
import { findMember } from './members.ts';

/** How long each question may take without `--timeout`. A pause also waits until the successors lead. */
const silenceMs = { stepDown: 5_000, pause: 10_000 } as const;

const handOverTimeout = (defaultMs: number) =>
  ({
    flag: '--timeout <duration>',
    schema: timeout('').schema,
    optional: true,
    description: `Time limit, such as 500ms or 10s; default: as long as the leader waits for its work, and ${defaultMs / 1_000}s more`,
  }) as const;

const stepDownOptions = {
  election,
  elector: {
    ...elector,
    optional: true,
    description: 'Elector to step down; default: the leader',
  },
  to: {
    flag: '--to <elector>',
    schema: parsedBy(parseNodeId),
    optional: true,
    description: 'Id of the elector to lead next; default: the first standby',
  },
  requireStandby: {
    flag: '--require-standby',
    schema: onOff(),
    description: 'Change nothing if there is no standby',
  },
  join,
  reason: {
    flag: '--reason <text>',
    schema: text(),
    default: 'asked by an operator',
    description: "For the elector's log",
  },
  timeoutMs: handOverTimeout(silenceMs.stepDown),
  json,
  ...security,
} as const;

export const stepDownCommand = (asking: Asking) =>
  askCommand({
    name: 'step-down',
    description:
      'Asks the leader of an election to step down. The first standby, or the elector in --to, takes over as soon as ' +
      "the leader's work has ended. Needs the certificate of an operator.",
    options: stepDownOptions,
    examples: ['herald step-down --election payments --to elector-2 --keys keys/operator'],
    run: async ({ note, options, print, signal }) => {
      const { election, reason, requireStandby, timeoutMs = silenceMs.stepDown, to } = options;
      const { address: asked, id } =
        options.elector === undefined
          ? await leadingElector(asking, options, signal)
          : { address: options.elector };
      await using operator = createOperator({ elector: asked, ...connect(asking, options) });
      const status = await operator.status({ election, signal, timeoutMs });
      if (id !== undefined) checkAnswers(id, asked, status);
      const standbys = standbysIn(status);
      // One that does not lead says so itself.
      if (requireStandby && isLeading(status) && standbys !== 'some') {
        const why =
          standbys === 'none'
            ? `nobody is on standby for ${election}`
            : `the elector at ${asked} is of an earlier build, and cannot tell whether there is a standby`;
        throw new ProcessError('FAILED', `${why}: nothing was changed`);
      }
      const response = await awaitHandOver(
        (call) => operator.stepDown({ election, reason, ...call, ...(to && { to }) }),
        {
          operator,
          elector: asked,
          election,
          timeoutMs: options.timeoutMs,
          silenceMs: silenceMs.stepDown,
          signal,
          report: (line) => note(`herald step-down: ${line}\n`),
        },
      );
      const { epoch, steppedDown, successor } = response;
      const hasStandby = standbys === 'unknown' ? undefined : standbys === 'some';
      if (options.json) print(toLine({ election, ...response, hasStandby }));
      else if (steppedDown) {
        const next = to === undefined ? describeNext(standbys) : describeSuccessor(to, response);
        print(
          `the elector at ${asked} stepped down from ${election}: epoch ${epoch} ended${next}\n`,
        );
      } else {
        print(`the elector at ${asked} does not lead ${election}: nothing was changed\n`);
      }
      if (!steppedDown) return exitCodes.noLeader;
      return successor === to ? exitCodes.ok : exitCodes.failed;
    },
  });

function isLeading({ elections }: StatusResponse): boolean {
  return elections.some(({ state }) => state === 'leading');
}

/** Whether anybody can take over from the leader that was asked about its election. */
function standbysIn({ elections: [asked] }: StatusResponse): 'some' | 'none' | 'unknown' {
  if (asked?.candidates === undefined) return 'unknown';
  return asked.candidates > 1 ? 'some' : 'none';
}

function describeNext(standbys: ReturnType<typeof standbysIn>): string {
  return standbys === 'none' ? '. Nobody was on standby, so the same one will lead again' : '';
}

/**
 * An order meant for one elector must not reach another.
 *
 * @throws ProcessError `FAILED`
 */
function checkAnswers(id: string, address: string, { electorId }: StatusResponse): void {
  if (electorId === id) return;
  const message =
    `${electorId} answers at ${address}, the address that ${id} gives out: nothing was changed. ` +
    `Start ${id} with an --advertise of its own`;
  throw new ProcessError('FAILED', message);
}

function describeSuccessor(to: string, { successor }: StepDownResponse): string {
  if (successor === to) return `, ${to} leads`;
  const leads = successor === undefined ? 'the first standby will lead' : `${successor} leads`;
  return `, but ${to} did not take over: ${leads}`;
}

async function leadingElector(
  asking: Asking,
  options: ParsedOptions<typeof stepDownOptions>,
  signal: AbortSignal,
): Promise<{ readonly address: string; readonly id: string }> {
  await using client = await openClient(asking, options);
  const { timeoutMs = silenceMs.stepDown } = options;
  const { electorAddress, leaderId } = await client.getLeader({ signal, timeoutMs });
  if (electorAddress !== undefined) return { address: electorAddress, id: leaderId };
  const message = `${leaderId} leads, and is no elector of Herald: it cannot be asked to step down`;
  throw new ProcessError('FAILED', message);
}

export const pauseCommand = (asking: Asking) =>
  askElector(asking, {
    name: 'pause',
    description:
      'Keeps an elector out of all elections until "herald resume", even if it is restarted. If it leads, the first standby ' +
      'takes over as soon as its work has ended. Needs the certificate of an operator.',
    format: formatPaused,
    isDone: (status) => !isLeading(status) && namesakesIn(status).length === 0,
  });

export const resumeCommand = (asking: Asking) =>
  askElector(asking, {
    name: 'resume',
    description:
      'Ends the pause of an elector, which is then the last standby. Needs the certificate of an operator.',
    format: ({ electorId }) => `${electorId} is not paused: it stands for election\n`,
    isDone: () => true,
  });

interface PauseWording {
  readonly name: 'pause' | 'resume';
  readonly description: string;
  readonly format: (status: StatusResponse) => string;
  readonly isDone: (status: StatusResponse) => boolean;
}

const askElector = (asking: Asking, { name, description, format, isDone }: PauseWording) =>
  askCommand({
    name,
    description,
    options: {
      join,
      timeoutMs: name === 'pause' ? handOverTimeout(silenceMs.pause) : timeout('10s'),
      json,
      ...security,
    },
    operands: '<elector>',
    examples: [`herald ${name} elector-2 --keys keys/operator --join 10.0.0.1:7400`],
    run: async ({ note, operands, options, print, signal }) => {
      const [id, ...more] = operands;
      if (id === undefined || more.length > 0) {
        const fix = `name one elector by its id, as in "herald ${name} elector-2"; "herald members" lists them`;
        throw new ProcessError('BAD_CONFIGURATION', fix);
      }
      // Without --timeout it is undefined for a pause, which the type of the two tables hides.
      const timeoutMs = (options.timeoutMs as number | undefined) ?? silenceMs.pause;
      const { contact } = await findMember(
        id,
        asking,
        { ...options, timeoutMs },
        signal,
        'elector',
      );
      const elector = contact.address;
      await using operator = createOperator({ elector, ...connect(asking, options) });
      checkAnswers(id, elector, await operator.status({ signal, timeoutMs }));
      const status =
        name === 'resume'
          ? await operator.resume({ signal, timeoutMs })
          : await awaitHandOver((call) => operator.pause(call), {
              operator,
              elector,
              timeoutMs: options.timeoutMs,
              silenceMs: silenceMs.pause,
              signal,
              report: (line) => note(`herald pause: ${line}\n`),
            });
      print(options.json ? electorLine(elector, status) : format(status));
      return isDone(status) ? exitCodes.ok : exitCodes.failed;
    },
  });

/** With the fields that `herald status --json` has. */
function electorLine(address: string, status: StatusResponse): string {
  const elections = status.elections.map(({ election }) => electionState(election, [status]));
  return toLine({ electors: [electorState(address, status)], elections });
}

/** What `herald pause` has done, and who leads now. */
function formatPaused(status: StatusResponse): string {
  const { electorId } = status;
  if (isLeading(status))
    return `${electorId} was resumed before it had handed over, and leads on\n`;
  const namesakes = namesakesIn(status);
  const lines = status.elections.map(({ election }) => {
    const state = electionState(election, [status]);
    const leader = state === undefined ? 'unknown' : leaderText(state);
    const isOther = namesakes.includes(election);
    return `  ${election}: ${isOther ? `another elector with the id ${electorId}` : leader} leads\n`;
  });
  const advice = `start one of the two with an --id of its own: "herald status" says where they are\n`;
  return (
    `${electorId} is paused, until "herald resume ${electorId}"\n${lines.join('')}` +
    (namesakes.length === 0 ? '' : advice)
  );
}

/** Elections that somebody leads who has the id of the elector that answers, and is another one. */
function namesakesIn({ electorId, elections }: StatusResponse): readonly string[] {
  return elections.flatMap(({ best, election, state }) => {
    const record = best.status === 'current' ? best.carried?.sealed.record : undefined;
    const isNamed = record?.kind === 'leader' && record.leader.id === electorId;
    return isNamed && state !== 'leading' ? [election] : [];
  });
}
