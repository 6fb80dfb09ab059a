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
import { takePasswordPath } from '@herald/wire';
import { electorLimits, defaults } from '../config.ts';
import { parsePrefix } from '../candidates/candidate.ts';
import { halfOfPair, protectionProblems } from '../options/etcd-protection.ts';

export const etcdOptions = defineOptions({
  etcd: {
    flag: '--etcd <url>',
    env: 'HERALD_ETCD',
    repeatable: true,
    schema: listOf(httpEndpoint(), { min: 1, max: electorLimits.etcdEndpointsMax }),
    default: ['http://127.0.0.1:2379'],
    description: 'Client URL of an etcd member',
    group: commonOptionsHeading,
  },
  prefix: {
    flag: '--prefix <path>',
    env: 'HERALD_PREFIX',
    schema: parsedBy(parsePrefix),
    default: defaults.prefix,
    description: "Prefix of Herald's keys in etcd. The cluster name is appended to it",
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
    schema: parsedBy((given) => takePasswordPath(given, 'path')),
    secret: true,
    optional: true,
    description: 'File that contains the password for --etcd-username',
    group: 'etcd',
  },
});

export type EtcdCommandOptions = ParsedOptions<typeof etcdOptions> &
  KeyOptions & { readonly insecure: boolean };

const flags = { etcd: '--etcd', ca: '--etcd-ca', cert: '--etcd-cert', key: '--etcd-key' };

export function etcdProblems(
  options: Omit<EtcdCommandOptions, 'prefix'>,
): readonly OptionProblem[] {
  const { etcd: endpoints, etcdPasswordFile, etcdUsername, insecure } = options;
  const { etcdCert: cert, etcdKey: key } = keyPathsOf(options);
  const hasCertificates = options.etcdCa !== undefined || options.etcdCert !== undefined;
  // The other file of the pair may still arrive in the folder of keys.
  const isInFolder = ({ field }: OptionProblem): boolean =>
    field !== flags.etcd && options.keys !== undefined && !(options.etcdCert ?? options.etcdKey);
  return [
    ...halfOfPair({ '--etcd-username': etcdUsername, '--etcd-password-file': etcdPasswordFile }),
    ...protectionProblems({ cert, endpoints, hasCertificates, insecure, key }, flags).map((each) =>
      isInFolder(each) ? { ...each, mayPass: true } : each,
    ),
  ];
}
