/**
 * What all commands have in common that ask a running cluster: whom they ask, how they prove who asks, whom they
 * believe, and how they end when the answer is no.
 */
import { createClient, createGrpcTransport, HeraldClientError } from '@herald/client';
import type {
  Client,
  ClientErrorCode,
  OperatorTransport,
  SecurityOptions,
  TlsKeeper,
  Transport,
  TrustSet,
} from '@herald/client';
import { parseElectionName, takeDestination } from '@herald/core';
import type { ElectionName } from '@herald/core';
import {
  defineOptions,
  durationMs,
  exitCodes,
  keysOption,
  listOf,
  onOff,
  openKeyFiles,
  parsedBy,
  ProcessError,
  securityProblems,
  tlsOptions,
  trustedKeysOption,
  visibleText,
} from '@herald/program';
import type {
  Command,
  CommandContext,
  Environment,
  OptionTable,
  ParsedOptions,
  ProcessErrorCode,
} from '@herald/program';
import { standardOutput } from '../output.ts';
import type { Screen } from '../output.ts';
import { hasFlag, withRemembered } from '../remembered.ts';
import { findLocalMember, openElectorPorts } from './local-member.ts';

/** How the cluster is reached, and how answers are shown. Tests put their own in place. */
export interface Asking {
  readonly transport: (security: SecurityOptions) => Transport & OperatorTransport;
  /** Where else on this machine an elector may listen. Default: nowhere. */
  readonly openPorts?: () => Promise<readonly string[]>;
  /** Such as `12:03:04`. */
  readonly timeOfDay: () => string;
  readonly screen: Screen;
}

export const overGrpc: Asking = {
  transport: createGrpcTransport,
  openPorts: openElectorPorts,
  timeOfDay: () => new Date().toTimeString().slice(0, 8),
  screen: standardOutput,
};

/** Whoever asks at 0.0.0.0 reaches this machine, and on Windows nobody. Nobody else is told of it. */
export const address = parsedBy((given: string) =>
  takeDestination(given, 'address', { isLocal: true, warn: () => undefined }),
);
const timeoutMsMax = 3_600_000;

/** Where a node and an elector of this machine listen by default. */
export const usualMembers: readonly string[] = ['127.0.0.1:7410', '127.0.0.1:7400'];

/** Empty if the user names no member. Only then a command looks for one on this machine. */
export const join = {
  flag: '--join <host:port>',
  env: 'HERALD_JOIN',
  repeatable: true,
  schema: listOf(address),
  description: `Member to ask. One reachable member is enough; default: ${usualMembers.join(', ')}, or another port up to 7499 that answers`,
} as const;

/** The names in the `HERALD_ELECTION` of an elector: `payments=10.0.0.1:8080,reports`. */
const electionNames = (items: readonly string[]): readonly string[] => [
  ...new Set(items.map((item) => item.replace(/(?<=.)=.*/s, ''))),
];

function parseOneElection(text: string): ElectionName {
  if (text.includes(',')) throw new Error('names several elections; choose one with --election');
  return parseElectionName(text);
}

export const election = {
  flag: '--election <name>',
  env: 'HERALD_ELECTION',
  schema: parsedBy(parseOneElection),
  fromVariable: (items: readonly string[]) => electionNames(items).join(),
  description: 'Name of the election',
} as const;

/** For a command that can show all elections. It does so beside an elector that has several. */
export const electionFilter = {
  ...election,
  optional: true,
  fromVariable: (items: readonly string[]) => {
    const [name, ...others] = electionNames(items);
    return others.length === 0 ? name : undefined;
  },
  description: 'Only this election',
} as const;

export const elector = {
  flag: '--elector <host:port>',
  env: 'HERALD_ELECTOR',
  schema: address,
  description: 'Elector to ask',
} as const;

/**
 * For a command that can be pointed at a cluster in several ways: the flag `--join` overrides the variables of the other
 * way, unless that way is named by its own flag too.
 */
export function joinOverrides(otherFlag: string, ...names: readonly string[]) {
  return (env: Environment, argv: readonly string[]): Environment => {
    if (!hasFlag(argv, '--join') || hasFlag(argv, otherFlag)) return env;
    return Object.fromEntries(Object.entries(env).filter(([name]) => !names.includes(name)));
  };
}

export const timeout = (defaultValue: string) =>
  ({
    flag: '--timeout <duration>',
    schema: durationMs({ minMs: 1, maxMs: timeoutMsMax }),
    default: defaultValue,
    description: 'Time limit, such as 500ms or 10s',
  }) as const;

export const json = {
  flag: '--json',
  schema: onOff(),
  description: 'Print one line of JSON',
} as const;

/** How a command proves who asks, and whose records it believes. */
export const security = defineOptions({
  keys: keysOption,
  trustedKeys: trustedKeysOption,
  ...tlsOptions,
});

type SecurityChoice = ParsedOptions<typeof security>;

export interface Connection {
  readonly transport: Transport & OperatorTransport;
  /** These two are undefined with `--insecure`: then any record is believed. */
  readonly tls: TlsKeeper | undefined;
  readonly trustedKeys: TrustSet | undefined;
}

/** @throws ProcessError `BAD_CONFIGURATION` that names file and fix. */
export function connect({ transport }: Asking, options: SecurityChoice): Connection {
  const { tls, trust: trustedKeys } = openKeyFiles(options);
  return { transport: transport({ insecure: options.insecure, tls }), tls, trustedKeys };
}

interface ClientChoice extends SecurityChoice {
  readonly join: readonly string[];
  readonly election?: string | undefined;
  readonly timeoutMs?: number | undefined;
}

/** The usual addresses, unless they do not answer and an elector on another port of this machine does. */
export async function localMembers(
  { openPorts: others, transport }: Asking,
  { insecure, timeoutMs }: Omit<ClientChoice, 'join'>,
  { tls }: Connection,
  usual: readonly string[] = usualMembers,
): Promise<readonly string[]> {
  if (others === undefined) return usual;
  const found = await findLocalMember({
    transport: transport({ insecure, tls }),
    usual,
    others,
    timeoutMs,
  });
  return found === undefined || usual.includes(found) ? usual : [found];
}

/** Asks the members of `--join`; questions for the members themselves are about no election. */
export async function openClient(
  asking: Asking,
  options: ClientChoice,
  connection = connect(asking, options),
): Promise<Client> {
  const { election = 'any', join: named } = options;
  const seeds = named.length > 0 ? named : await localMembers(asking, options, connection);
  return createClient({ seeds, election, ...connection });
}

const processErrors: Readonly<Record<ClientErrorCode, ProcessErrorCode>> = {
  NO_LEADER: 'NO_LEADER',
  EXPIRED: 'NO_LEADER',
  NOT_LEADER: 'NO_LEADER',
  UNREACHABLE: 'DEPENDENCY_UNAVAILABLE',
  DEADLINE_EXCEEDED: 'DEPENDENCY_UNAVAILABLE',
  ABORTED: 'FAILED',
  REJECTED: 'FAILED',
  UNTRUSTED: 'FAILED',
  CLOSED: 'FAILED',
  INVALID_ARGUMENT: 'BAD_CONFIGURATION',
};

/** Defines a command that asks a cluster: its security is checked, and its errors are told in full. */
export function askCommand<const Table extends OptionTable & typeof security>(
  command: Command<Table>,
): Command<Table> {
  return {
    ...command,
    variables: (env, argv) => withRemembered(command.variables?.(env, argv) ?? env, argv),
    check: (options) => [
      ...securityProblems(options as SecurityChoice, ['ca', 'cert', 'key', 'trustedKeys']),
      ...(command.check?.(options) ?? []),
    ],
    run: async (context: CommandContext<Table>) => {
      try {
        return (await command.run(context)) ?? exitCodes.ok;
      } catch (error) {
        if (!(error instanceof HeraldClientError)) throw error;
        if (context.signal.aborted) throw context.signal.reason;
        throw new ProcessError(processErrors[error.code], describeClientError(error));
      }
    },
  };
}

/** What the library calls its options, and the command line its flags. */
const flagsByOption = [
  ['the seeds', '--join'],
  ['allowExpired', '--allow-expired'],
  ['trustedKeys', '--trusted-keys'],
] as const;

/** In the words of the command line. */
export function describeClientError(error: HeraldClientError): string {
  const { code, message, redirects, retries } = error;
  const text = flagsByOption.reduce(
    (replaced, [name, flag]) => replaced.replace(name, flag),
    message,
  );
  const effort = retries === 0 ? '' : ` (after ${1 + redirects + retries} attempts)`;
  return visibleText(`${code}: ${text}${effort}`);
}
