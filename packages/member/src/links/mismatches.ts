/**
 * The candidates in etcd with which a handshake has shown that no link is possible. Only `herald status` reads them.
 * They are not `Acceptance.strangers`, so no elector yields to them.
 *
 * A connection that is closed at once proves nothing, because a member at its limit or a port forwarder closes
 * it too. A member with keys sends no alert first, so a TLS handshake has to show its certificate.
 */
import { addAbortSignal } from 'node:stream';
import { connect } from 'node:tls';
import { splitAddress, type Address } from '@herald/core';
import { readIdentity } from '@herald/wire';
import { socketLookup } from '@herald/wire/look-up-host';

/** The way in which the candidate differs from this member. */
type Mismatch = 'insecure' | 'has-keys' | 'other-protocol';

const handshakeTimeoutMs = 10_000;

export class Mismatches {
  /** Whether this member is insecure. Otherwise a candidate's keys are no mismatch. */
  isInsecure = false;
  readonly #causes = new Map<Address, Mismatch | undefined>();

  causeAt(address: Address): Mismatch | undefined {
    return this.#causes.get(address);
  }

  track(added: readonly Address[], gone: readonly Address[] = []): void {
    for (const address of added) this.#causes.set(address, undefined);
    for (const address of gone) this.#causes.delete(address);
  }

  /** Ignores an address that no candidate has. */
  record(address: Address, cause: Mismatch | undefined): void {
    if (this.#causes.has(address)) this.#causes.set(address, cause);
  }

  /** Reads the peer's certificate and sends nothing. An insecure member has no CA with which to verify it. */
  checkForKeys(address: Address, closing: AbortSignal): void {
    if (!this.isInsecure || !this.#causes.has(address) || this.causeAt(address) === 'has-keys')
      return;
    const target = { ...splitAddress(address), lookup: socketLookup() };
    const socket = connect({ ...target, rejectUnauthorized: false }, () => {
      const { kind } = readIdentity(socket.getPeerCertificate().subjectaltname);
      if (kind === 'identity') this.record(address, 'has-keys');
      socket.destroy();
    });
    // With the option `signal`, Node would never remove its listener, which keeps the socket in memory.
    addAbortSignal(closing, socket);
    socket.on('error', () => undefined).setTimeout(handshakeTimeoutMs, () => socket.destroy());
  }
}
