/** `herald init` initialises a cluster in etcd, or ends its upgrade from 0.12.0. */
import { createOperator } from '@herald/client';
import { etcdOptions, etcdProblems } from '@herald/elector/command';
import { initInEtcd } from '@herald/elector/raise-in-etcd';
import { onOff, ProcessError } from '@herald/program';
import { toLine } from '../output.ts';
import {
  askCommand,
  connect,
  join,
  json,
  overGrpc,
  security,
  type ClientChoice,
} from './command-io.ts';
import { storedOptions } from './stored.ts';

const outcomes = {
  founded: 'is initialised',
  upgraded: 'is upgraded: its tokens follow the clock, and Herald 0.12 refuses this etcd',
  exists: 'exists already: nothing was changed',
};

const answerMsMax = 5_000;

/**
 * Rule P2.9: An installer founds no cluster whose electors have had another etcd, because Helm repeats its Job in a
 * rollback. An elector that does not answer is no obstacle, since none may run yet.
 */
async function refuseKnownCluster(options: ClientChoice, signal: AbortSignal): Promise<void> {
  const { trustedKeys, ...connection } = connect(overGrpc, options);
  await using transport = connection.transport;
  const answers = await Promise.allSettled(
    options.join.map((elector) =>
      createOperator({ elector, transport, trustedKeys }).status({
        signal,
        timeoutMs: answerMsMax,
      }),
    ),
  );
  signal.throwIfAborted();
  for (const answer of answers) {
    if (answer.status === 'rejected') continue;
    const { conditions = [], elections, electorId } = answer.value;
    const hasRecord = elections.some(({ best }) => best.status !== 'unknown');
    if (hasRecord || conditions.some(({ code }) => code === 'HISTORY_LOST')) {
      const message =
        `${electorId} knows this cluster from before, so this etcd was wiped or is another one. ` +
        'Nothing was changed: see "herald lineage raise"';
      throw new ProcessError('FAILED', message);
    }
  }
}

export const initCommand = () =>
  askCommand({
    name: 'init',
    description:
      'Initialises a cluster in etcd. Electors with keys do not lead until you have run it. Pass the same etcd ' +
      'and key options as to an elector. If Herald 0.12 has used the cluster, this completes the upgrade.',
    options: {
      ...security,
      ...etcdOptions,
      cluster: storedOptions.cluster,
      newOnly: {
        flag: '--new-only',
        schema: onOff(),
        description:
          'For installers: only initialise a new cluster. The command then never finishes an upgrade, and fails if ' +
          'an elector in --join already knows the cluster',
      },
      join: { ...join, description: 'Elector for --new-only to check' },
      json,
    },
    examples: ['herald init --etcd https://10.0.0.5:2379 --keys keys/elector'],
    asksOnlyEtcd: () => true,
    run: async ({ options, print, signal }) => {
      const [problem] = etcdProblems(options);
      if (problem !== undefined) {
        throw new ProcessError('BAD_CONFIGURATION', `${problem.field}: ${problem.message}`);
      }
      const { newOnly } = options;
      const asks = newOnly && options.join.length > 0;
      const beforeFounding = asks ? () => refuseKnownCluster(options, signal) : undefined;
      const result = await initInEtcd(options, { mayUpgrade: !newOnly, beforeFounding });
      const { cluster, endpoint, outcome } = result;
      print(
        options.json
          ? toLine(result)
          : `cluster ${cluster} in the etcd at ${endpoint} ${outcomes[outcome]}\n`,
      );
    },
  });
