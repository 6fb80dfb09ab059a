/** The parts of an elector that no election needs: its diagnosis, its metrics, a moving address, and signals. */
import type { Warn } from '@herald/base';
import { register } from '@herald/member/metrics';
import { followOwnAddress, type MovableMember } from '@herald/program/embedding';
import { runtimeOf } from './candidacy.ts';
import { formatClusterPath } from './candidates/candidate.ts';
import type { Elector } from './elector.ts';
import { closeOnSignal, warnOfWorkerThread } from './hand-over/signals.ts';
import { markKey } from './lineage/index.ts';
import type { ElectorMeter } from './metrics.ts';
import type { StartSettings } from './options/elector-keys.ts';
import { watchElector } from './watch-elector.ts';
import { watchPorts } from './watch-ports.ts';

export function addOptionalParts(
  elector: Elector,
  settings: StartSettings & { readonly meter: ElectorMeter | undefined },
  untilClosed: DisposableStack,
): void {
  const { cluster, keyFiles, keys, meter, metrics: registry, prefix, warn } = settings;
  watchElector(elector, settings);
  // Commands have their own checks.
  if (keyFiles === undefined) watchPorts(elector);
  keys.watch(markKey(formatClusterPath(prefix, cluster)), elector.member.closing);
  if (registry && meter) {
    const metrics = meter.expose(elector, keyFiles ?? keys.credentials, keys.etcd.access.tls);
    untilClosed.defer(register(registry, metrics, keyFiles ? {} : { elector: elector.id, warn }));
  }
  followOwnAddress(settings.advertisedAs, asMovableMember(elector));
  if (settings.handleSignals) untilClosed.defer(handleSignals(elector, warn));
}

/** @returns a function that removes the handlers */
function handleSignals(elector: Elector, warn: Warn): () => void {
  warnOfWorkerThread(warn);
  return closeOnSignal({
    stop: () => elector.stop(),
    hurry: () => elector.hurry(),
    isHandingOver: () => elector.elections.some((each) => runtimeOf(each).campaign.isHandingOver),
    warn,
  });
}

/** Wraps the member so that a change of its address also updates the elector's keys in etcd. */
function asMovableMember({ elections, member }: Elector): MovableMember {
  return {
    closing: member.closing,
    get address() {
      return member.address;
    },
    move: (address) => {
      const before = member.address;
      member.move(address);
      for (const candidacy of elections) {
        // If this write fails, the next lease renewal retries it.
        runtimeOf(candidacy)
          .move(before, address)
          .catch(() => undefined);
      }
    },
  };
}
