/**
 * `createElector`: an elector as a library. Decides in what order its parts start: one member, and what stands for
 * election on it.
 */
import { takeObject } from '@herald/core';
import type { Warn } from '@herald/core';
import { register } from '@herald/gossip-node/metrics';
import { createMember, MemberError, nodeServiceHandlers } from '@herald/member';
import type { Member } from '@herald/member';
import { followOwnAddress, heraldVersion, whyNotWritable } from '@herald/program/embedding';
import type { MovableMember } from '@herald/program/embedding';
import { addNodeService, harmlessLogger } from '@herald/wire';
import type { Credentials } from '@herald/wire';
import { onAnyPort } from './any-port.ts';
import { startRuntime } from './runtime.ts';
import { processClock } from './clock.ts';
import { closeOnSignal } from './term/signals.ts';
import { defaults } from './config.ts';
import { Elector } from './elector.ts';
import { checked, ElectorError, invalidArgument } from './errors.ts';
import { ElectorMeter } from './metrics.ts';
import type { ElectorOptions } from './options.ts';
import { checkedEtcdTls, openProtection } from './protection.ts';
import { ElectorServices } from './service.ts';
import { takeEtcd, takeSettings } from './settings.ts';
import type { ElectorExtras, ElectorSettings, GivenOptions } from './settings.ts';
import { warnOfTwin } from './warn-of-twin.ts';

/**
 * Starts an elector, which campaigns in its elections and publishes the leader to all nodes. Resolves when it listens,
 * etcd has answered, and it leads or is on standby, unless it is paused.
 *
 * @throws ElectorError `INVALID_ARGUMENT` when an option breaks its rule; `LISTEN_FAILED` when it cannot listen;
 *   `ETCD_UNREACHABLE` when etcd does not answer in time
 */
export function createElector(options: ElectorOptions): Promise<Elector> {
  return startElector(options);
}

/** The same, with what only Herald's own commands and tests give. */
export async function startElector(
  options: GivenOptions,
  extras: ElectorExtras = {},
): Promise<Elector> {
  const { access, endpoints } = checked(() => takeEtcd(takeObject(options, 'options').etcd));
  // Certificates for an etcd in plain text are not used, and need not be good.
  const usesTls = endpoints.some((url) => url.startsWith('https:'));
  const etcdTls = usesTls && access.tls !== undefined ? checkedEtcdTls(access.tls) : undefined;
  const protection = openProtection(options, usesTls && etcdTls === undefined);
  let release = (): void => undefined;
  let unregister = (): void => undefined;
  const onClosed = (): void => {
    release();
    unregister();
    protection[Symbol.dispose]();
  };
  try {
    const { identity } = protection.tls ?? {};
    const { warn = warnerOf(options) } = extras;
    const { handleSignals, metrics: registry } = checked(() =>
      takeSettings(options, identity, warn),
    );
    warnOfStateFolder(options, warn);
    const etcdAccess = { ...access, tls: etcdTls ?? (() => protection.etcd) };
    const meter = registry && new ElectorMeter();
    const allExtras = { ...extras, warn, ...(meter && { meter }) };
    const elector = await onAnyPort(options, (port) => {
      // The default id and the address depend on the port. Warnings have been given above.
      const settings = checked(() => takeSettings(options, identity, undefined, port));
      const etcd = { ...settings.etcd, access: etcdAccess };
      return joinGossip({ ...settings, etcd }, protection, allExtras, onClosed);
    });
    warnOfTwin(elector, identity?.name !== undefined, warn);
    if (registry && meter) {
      const metrics = meter.expose(elector, protection, etcdAccess.tls);
      unregister = register(registry, metrics, { elector: elector.id, warn });
    }
    followOwnAddress(options.advertise, asMovable(elector));
    if (handleSignals) release = closeOnSignal(elector);
    return elector;
  } catch (error) {
    protection[Symbol.dispose]();
    throw asElectorError(error);
  }
}

/** If the member's address changes, so does the one in its keys. */
function asMovable({ elections, member }: Elector): MovableMember {
  return {
    closing: member.closing,
    get address() {
      return member.address;
    },
    move: (address) => {
      const before = member.address;
      member.move(address);
      for (const candidacy of elections) {
        // If etcd does not take it now, the next renewal writes it.
        candidacy.move(before, address).catch(() => undefined);
      }
    },
  };
}

/** No refusal, because an elector leads even if its disk fails. A logger is told by the first write. */
function warnOfStateFolder({ logger, state }: GivenOptions, warn: Warn): void {
  const problem = state === undefined || logger ? undefined : whyNotWritable(state, true);
  if (problem !== undefined) warn('state', `${problem}, so a restarted elector remembers nothing`);
}

export function warnerOf({ logger }: GivenOptions): Warn {
  return (field, text) => {
    if (logger) harmlessLogger(logger).warn(`${field}: ${text}`);
    else process.emitWarning(`${field}: ${text}`, 'HeraldWarning');
  };
}

async function joinGossip(
  settings: ElectorSettings,
  { signer, tls, trust }: Credentials,
  extras: ElectorExtras,
  onClosed: () => void,
): Promise<Elector> {
  const { advertise, cluster, id, join, listen, logger, observer } = settings;
  const { checksPortOnly = false, connectionsPerAddressMax } = extras;
  const services = new ElectorServices({ id, logger, checksPortOnly });
  const member = await createMember({
    cluster,
    nodeId: id,
    role: 'elector',
    listen,
    seeds: join,
    logger,
    tls,
    etcdTls: settings.etcd.access.tls,
    connectionsPerAddressMax,
    facts: { zone: '', build: heraldVersion, metadata: {} },
    addServices: (server, answering) => {
      services.addTo(server);
      // An elector is a member and knows first: nodes that are behind send callers here.
      addNodeService(server, nodeServiceHandlers(answering));
    },
    ...(advertise && { advertise }),
    ...(observer && { observer }),
    ...(trust && { trust }),
    ...(signer && { signer }),
  });
  if (extras.meter) member.observers.add(extras.meter);
  try {
    await waitForRecords(member, settings);
    const runtime = await startRuntime(settings, member, member.address, extras);
    const elector = new Elector(member, runtime, services, onClosed);
    services.serve(runtime, member);
    logger.info({ electorId: id, address: member.address }, 'elector ready');
    return elector;
  } catch (error) {
    await member.close();
    throw error;
  }
}

/** How often a starting elector looks whether it is linked. */
const linkPollMs = 10;

/**
 * What the gossip tier knows shows that an etcd was wiped. So an elector that joins others waits for their records; for a
 * moment only, since it has to lead even if they are away.
 */
async function waitForRecords(member: Member, { join, signal }: ElectorSettings): Promise<void> {
  if (join.length === 0) return;
  using late = processClock.timeout(defaults.linkWaitMs, signal);
  const either = late.signal;
  while (!either.aborted && member.links().length === 0)
    await processClock.sleep(linkPollMs, either);
  await processClock.sleep(defaults.linkSyncMs, either);
}

/** The one error of this package, for what its parts refuse with errors of their own. */
function asElectorError(error: unknown): unknown {
  if (!(error instanceof MemberError)) return error;
  if (error.code === 'WRONG_CERTIFICATE') return invalidArgument('tls', error.message, error);
  return new ElectorError('LISTEN_FAILED', `listen: ${error.message}`, { cause: error });
}
