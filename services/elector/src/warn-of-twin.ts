/**
 * Warns if another running elector has this one's id or address, because that mistake causes no
 * other visible failure.
 */
import type { Warn } from '@herald/core';
import type { Elector } from './elector.ts';

const checkEveryMs = 1_000;

/** @param isNamedByCertificate Whether the id comes from the certificate, so that the option `id` cannot change it. */
export function warnOfTwin(elector: Elector, isNamedByCertificate: boolean, warn: Warn): void {
  const { elections, id, member } = elector;
  const check = (): void => {
    // Gossip notices a twin at once if the two electors are connected. etcd reveals every
    // twin, but only after two lease times.
    const inEtcd = elections.find(({ double }) => double !== undefined)?.double;
    if (member.hasTwin || inEtcd?.id === id) {
      const problem = `another running elector has the id ${id}, so callers and operators cannot tell them apart`;
      const shared = 'the folder that "herald certs" writes without --elector';
      if (isNamedByCertificate) warn('keys', `${problem}; give all replicas ${shared}`);
      else warn('id', `${problem}; give each replica its own id, or its own host name`);
    } else if (inEtcd !== undefined) {
      const problem = `elector ${inEtcd.id} also advertises ${member.address}`;
      warn('advertise', `${problem}; give each replica its own address, or use own-address`);
    } else return;
    clearInterval(timer);
  };
  const timer = setInterval(check, checkEveryMs).unref();
  member.closing.addEventListener('abort', () => {
    clearInterval(timer);
  });
}
