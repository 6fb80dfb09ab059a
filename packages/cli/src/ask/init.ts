/** `herald init` founds a cluster in etcd, or ends its upgrade from 0.12.0. */
import { etcdOptions, etcdProblems } from '@herald/elector/command';
import { initInEtcd } from '@herald/elector/raise-in-etcd';
import { onOff, ProcessError } from '@herald/program';
import { toLine } from '../output.ts';
import { askCommand, json, security } from './command-io.ts';
import { storedOptions } from './stored.ts';

const outcomes = {
  founded: 'is founded',
  upgraded: 'is upgraded: its tokens follow the clock, and Herald 0.12 refuses this etcd',
  exists: 'exists already: nothing was changed',
};

export const initCommand = () =>
  askCommand({
    name: 'init',
    description:
      'Founds a cluster in etcd. Electors with keys wait for that. Give it the same options for etcd and for keys as an ' +
      'elector has. In a cluster that Herald 0.12 has used, it ends the upgrade.',
    options: {
      ...security,
      ...etcdOptions,
      cluster: storedOptions.cluster,
      newOnly: {
        flag: '--new-only',
        schema: onOff(),
        description: 'Only found a new cluster, and never end an upgrade. For installers',
      },
      json,
    },
    examples: ['herald init --etcd https://10.0.0.5:2379 --keys keys/elector'],
    asksOnlyEtcd: () => true,
    run: async ({ options, print }) => {
      const [problem] = etcdProblems(options);
      if (problem !== undefined) {
        throw new ProcessError('BAD_CONFIGURATION', `${problem.field}: ${problem.message}`);
      }
      const result = await initInEtcd(options, !options.newOnly);
      const { cluster, endpoint, outcome } = result;
      print(
        options.json
          ? toLine(result)
          : `cluster ${cluster} in the etcd at ${endpoint} ${outcomes[outcome]}\n`,
      );
    },
  });
