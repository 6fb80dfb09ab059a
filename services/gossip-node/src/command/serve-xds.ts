/**
 * The option `--xds-listen` and its server. It uses plain text, and so loopback only, because Java and Node cannot show
 * a certificate to an xDS server.
 */
import type { Member } from '@herald/member';
import { listenAddress, type CommandContext } from '@herald/program';
import { Counter, type Registry } from '@prometheus-io/client';
import { isLoopback, joinAddress } from '@herald/core';
import { startPlainDiscovery, type DiscoveryOptions } from '../xds/index.ts';
import { startError } from './serve.ts';

export const xdsListenOption = {
  flag: '--xds-listen <host:port>',
  env: 'HERALD_XDS_LISTEN',
  schema: listenAddress().refine(
    (address) => isLoopback(joinAddress(address)),
    'must be on 127.0.0.1 or [::1], since it is not encrypted',
  ),
  optional: true,
  description:
    'Address to serve unencrypted xDS on, for local gRPC clients that have no certificate. Clients with a ' +
    'certificate use --listen; default: off',
  group: 'Network',
} as const;

export function countXdsAnswers(registry: Registry): () => void {
  const answers = new Counter({
    name: 'herald_xds_answers_total',
    help: 'Answers to gRPC clients that follow a leader by xDS',
    registers: [registry],
  });
  return () => {
    answers.inc();
  };
}

export async function servePlainXds(
  { logger, options, own }: XdsContext,
  member: Member,
  discovery: Omit<DiscoveryOptions, 'closing'>,
): Promise<void> {
  const { xdsListen } = options;
  if (xdsListen === undefined) return;
  const started = startPlainDiscovery(member, xdsListen, discovery, logger);
  const server = await started.catch((error: unknown) => {
    throw startError(error, xdsListen, '--xds-listen');
  });
  own('xDS server', server);
  logger.info({ address: server.address }, 'xDS server ready');
}

type XdsContext = Pick<
  CommandContext<{ readonly xdsListen: typeof xdsListenOption }>,
  'logger' | 'options' | 'own'
>;
