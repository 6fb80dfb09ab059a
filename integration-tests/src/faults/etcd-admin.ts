/** Administrative operations on the etcd of a fault cluster: filling, compacting and clearing it. */
import type { EtcdServer } from '@herald/testbed';
import { connectEtcdPersistently, noSpace } from '../test-support/programs/etcd-client.ts';

/** Below the 1.5 MiB that etcd takes in one request. */
const ballastBytes = 1024 * 1024;
const ballastPrefix = 'ballast/';
/** etcdctl's default time-out is only 5 s. */
const patience = '--command-timeout=60s';
/** More than any quota of these tests. */
const ballastPutsMax = 200;

/** Writes until etcd raises its NOSPACE alarm, which stays until it is disarmed. */
export async function fillUp(etcd: EtcdServer): Promise<void> {
  const call = connectEtcdPersistently(etcd.endpoints);
  const ballast = Buffer.alloc(ballastBytes, 'x');
  for (let count = 0; count < ballastPutsMax; count++) {
    try {
      await call((client) => client.put(`${ballastPrefix}${count}`).value(ballast));
    } catch (error) {
      if (!String(error).includes(noSpace)) throw error;
      return;
    }
  }
  throw new Error(`${ballastPutsMax} MiB did not fill etcd`);
}

/** As its operators do: delete, compact, give the space back, and only then disarm the alarm. */
export async function makeRoom(etcd: EtcdServer): Promise<void> {
  const call = connectEtcdPersistently(etcd.endpoints);
  await call((client) => client.delete().prefix(ballastPrefix).exec());
  await compact(etcd);
  await etcd.ctl('defrag', '--cluster', patience);
  await etcd.ctl('alarm', 'disarm', patience);
}

/** Writes and then compacts, so that a watch cannot resume from an earlier revision. */
export async function writeAndForget(etcd: EtcdServer): Promise<void> {
  const call = connectEtcdPersistently(etcd.endpoints);
  for (const value of ['written', 'and written again']) {
    await call((client) => client.put(ballastPrefix).value(value));
  }
  await compact(etcd);
}

/** Forgets all revisions but the present one. */
async function compact(etcd: EtcdServer): Promise<void> {
  const call = connectEtcdPersistently(etcd.endpoints);
  const { header } = await call((client) => client.get(ballastPrefix).exec());
  await etcd.ctl('compact', '--physical=true', header.revision, patience);
}
