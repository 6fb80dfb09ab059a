/** Edits that break the rules of keys and the tools of operators. */
import { editsOf } from './edits-of.mjs';

export const tools = [
  editsOf(
    'packages/cli/src/ask/stored.ts',
    ['packages/cli/src/ask/targets'],
    [
      [
        'P11.6',
        'an order to run goes to the next elector after a lost answer',
        'if (error instanceof ProcessError) throw error;',
        '',
      ],
    ],
  ),
  editsOf(
    'packages/program/src/http/leader-reply.ts',
    ['packages/program/src/http/leader-reply'],
    [['P9.2', "caches do not learn a record's age", 'String(Math.ceil(ageMs / 1_000))', "'0'"]],
  ),
  editsOf(
    'packages/program/src/http/event-stream.ts',
    ['packages/program/src/http/event-stream'],
    [
      [
        'P9.4',
        'there are any number of streams',
        'this.#endings.size >= this.#bounds.streamsMax',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/cli/src/ask/route.ts',
    ['packages/cli/src/ask/targets'],
    [
      [
        'K3',
        "an order reaches another cluster's elector with the same id",
        'id === electorId && isSameCluster',
        'id === electorId',
      ],
    ],
  ),
  editsOf(
    'service.ts',
    ['packages/cli/src/ask/reach'],
    [['K3', 'an elector takes the order of another', 'id !== this.#id', 'false']],
  ),
  editsOf(
    'packages/client/src/grpc/pinned-channel.ts',
    ['packages/cli/src/ask/reach'],
    [['K3', 'an order dials a balancer again', 'channel.close();', 'return;']],
  ),
  editsOf(
    'packages/cli/src/ask/asking.ts',
    ['packages/cli/src/ask/targets'],
    [
      [
        'K4',
        'a command also tries the local members',
        'named.length > 0 ? named :',
        'named.length > 0 ? [...named, ...usualMembers] :',
      ],
      [
        'K4',
        'a variable overrides the target of --join',
        "!hasFlag(argv, '--join') || hasFlag(argv, otherFlag)",
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/cli/src/ask/route.ts',
    ['packages/cli/src/ask/targets', 'packages/cli/src/program'],
    [
      [
        'K3',
        'an order reaches another elector at the same address',
        'id === electorId && isSameCluster',
        'isSameCluster',
      ],
    ],
  ),
].flat();
