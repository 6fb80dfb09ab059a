/** The command-line options for the connection to etcd, and the rules for combining them. */
import {
  defineOptions,
  etcdTlsOptions,
  httpEndpoint,
  keyPathsOf,
  listOf,
  parsedBy,
  text,
  type KeyOptions,
  type OptionProblem,
  type ParsedOptions,
} from '@herald/program';
import { commonOptionsHeading } from '@herald/gossip-node/command';
import { parsePrefix } from '../campaign/candidate.ts';
import { defaults } from '../config.ts';
import { plainEndpoints } from '../options/etcd-protection.ts';

export const etcdOptions = defineOptions({
  etcd: {
    flag: '--etcd <url>',
    env: 'HERALD_ETCD',
    repeatable: true,
    schema: listOf(httpEndpoint(), { min: 1 }),
    default: ['http://127.0.0.1:2379'],
    description: 'Client endpoint of an etcd member',
    group: commonOptionsHeading,
  },
  prefix: {
    flag: '--prefix <path>',
    env: 'HERALD_PREFIX',
    schema: parsedBy(parsePrefix),
    default: defaults.prefix,
    description: "Prefix of Herald's keys in etcd, followed by the cluster's name",
    group: 'etcd',
  },
  ...etcdTlsOptions,
  etcdUsername: {
    flag: '--etcd-username <name>',
    env: 'HERALD_ETCD_USERNAME',
    schema: text(),
    optional: true,
    description: 'User name, if etcd requires one',
    group: 'etcd',
  },
  etcdPasswordFile: {
    flag: '--etcd-password-file <file>',
    env: 'HERALD_ETCD_PASSWORD_FILE',
    schema: text(),
    optional: true,
    description: 'File with the password of --etcd-username',
    group: 'etcd',
  },
});

/** The etcd options together with `--keys` and `--insecure`. */
export type EtcdCommandOptions = ParsedOptions<typeof etcdOptions> &
  KeyOptions & { readonly insecure: boolean };

/**
 * Checks that credentials for etcd come in pairs, and that no secret crosses the network in plain
 * text.
 */
export function etcdProblems(
  options: Omit<EtcdCommandOptions, 'prefix'>,
): readonly OptionProblem[] {
  const { etcd, etcdPasswordFile, etcdUsername, insecure } = options;
  const { etcdCa, etcdCert, etcdKey } = keyPathsOf(options);
  const problems: OptionProblem[] = [];
  const pair = (one: string, other: string, isGiven: boolean, isOtherGiven: boolean): void => {
    const [missing, given] = isGiven ? [other, one] : [one, other];
    if (isGiven === isOtherGiven) return;
    problems.push({ field: missing, message: `is required with ${given}` });
  };
  pair('--etcd-cert', '--etcd-key', etcdCert !== undefined, etcdKey !== undefined);
  pair(
    '--etcd-username',
    '--etcd-password-file',
    etcdUsername !== undefined,
    etcdPasswordFile !== undefined,
  );
  const hasCertificates = options.etcdCa !== undefined || options.etcdCert !== undefined;
  const { besideTls, remote } = plainEndpoints({ endpoints: etcd, hasCertificates, insecure });
  if (besideTls.length > 0) {
    const message = `must all begin with https:// if one does or --etcd-ca is given; got ${besideTls.join(', ')}`;
    problems.push({ field: '--etcd', message });
  }
  if (remote.length > 0) {
    const ca = etcdCa === undefined ? '' : ` (its certificate will be checked against ${etcdCa})`;
    const message = `must begin with https:// unless it is on this machine${ca}; got ${remote.join(', ')}`;
    problems.push({ field: '--etcd', message });
  }
  return problems;
}
