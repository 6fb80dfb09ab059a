/** Shared by the processes of electors and nodes: HTTP, DNS, and errors that name the command's options. */
import { MemberError } from '@herald/member';
import { startOperationsServer, type OperationsServerOptions } from '@herald/program/http';
import {
  ProcessError,
  warnOfLoopbackNames,
  type CommandContext,
  type ListenAddress,
} from '@herald/program';
import { Counter, type Registry } from '@prometheus-io/client';
import { joinAddress } from '@herald/core';
import { startDnsServer, type DnsSource } from '../dns/index.ts';
import type { memberOptions } from './member-options.ts';

/**
 * See `warnOfLoopbackNames`. An elector checks `--listen` by itself.
 *
 * @param more Further addresses to listen on, by their flags.
 * @param etcd An elector's endpoints.
 */
export function checkListeners(
  { logger, options }: CommandContext<typeof memberOptions>,
  more: Readonly<Record<string, ListenAddress>>,
  etcd: readonly string[] = [],
): void {
  const { advertise, dnsListen, httpListen, insecure, join } = options;
  const listeners = { ...more, '--http-listen': httpListen, '--dns-listen': dnsListen };
  const others = [...etcd, ...join, ...(advertise ? [advertise] : [])];
  void warnOfLoopbackNames(listeners, { insecure, others }, (flag, text) => {
    logger.warn(`${flag}: ${text}`);
  });
}

export async function serveHttp(
  { logger, options, own, signal, version }: CommandContext<typeof memberOptions>,
  registry: Registry,
  served: Pick<OperationsServerOptions, 'checks' | 'register' | 'title'>,
): Promise<void> {
  const { httpListen } = options;
  if (httpListen === undefined) return;
  const server = await startOperationsServer({
    listen: httpListen,
    logger,
    signal,
    registry,
    version,
    ...served,
    listenOption: '--http-listen',
  });
  own('HTTP server', server);
  logger.info({ url: server.url }, 'HTTP server ready');
}

export async function serveDns(
  { logger, options, own }: CommandContext<typeof memberOptions>,
  registry: Registry,
  source: DnsSource,
): Promise<void> {
  const { dnsListen: listen } = options;
  if (listen === undefined) return;
  const server = own('DNS server', await startDnsServer({ source, listen, logger }));
  const { address, zone } = server;
  new Counter({
    name: 'herald_dns_answers_total',
    help: 'Answers over DNS, by response code',
    labelNames: ['rcode'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [rcode, count] of Object.entries(server.answers)) this.inc({ rcode }, count);
    },
  });
  logger.info({ address: joinAddress(address), zone }, 'DNS server ready');
}

export function startError(error: unknown, listen: ListenAddress, option = '--listen'): unknown {
  if (!(error instanceof MemberError)) return error;
  if (error.code === 'WRONG_CERTIFICATE') {
    return new ProcessError('BAD_CONFIGURATION', `--tls-cert: ${error.message}`);
  }
  const message = `${option} ${joinAddress(listen)}: ${error.message}`;
  // The other messages bring their own remedy.
  const remedy = error.code === 'ADDRESS_IN_USE' ? '; stop what holds it, or choose another' : '';
  return new ProcessError('ADDRESS_UNAVAILABLE', `${message}${remedy}`);
}
