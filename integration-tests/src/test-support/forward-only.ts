/**
 * Checks P2 over all records that readers received: no reader gets an older record after a newer one. It also checks
 * that all records of one version make the same claim.
 */
import { compareVersions, formatVersion } from '@herald/core';
import type { AppliedRecord } from './programs/protocol.ts';

export class ForwardOnly {
  readonly #last = new Map<string, AppliedRecord>();
  readonly #claims = new Map<string, string>();
  readonly #broken: string[] = [];

  /** A description of each violation of P2. Empty if there is none. */
  get broken(): readonly string[] {
    return this.#broken;
  }

  /** @param reader The receiver of the record. The order is checked for each reader separately. */
  note(reader: string, record: AppliedRecord): void {
    const version = formatVersion(record.version);
    const place = `${reader} in ${record.election}`;
    const last = this.#last.get(place);
    if (last !== undefined && compareVersions(record.version, last.version) < 0) {
      this.#broken.push(`${place} was given ${version} after ${formatVersion(last.version)}`);
    }
    this.#last.set(place, record);
    this.#judgeClaim(reader, record, version);
  }

  #judgeClaim(reader: string, { election, leaderId }: AppliedRecord, version: string): void {
    const claim = leaderId ?? 'nobody';
    const place = `${election} at ${version}`;
    const known = this.#claims.get(place);
    if (known !== undefined && known !== claim) {
      this.#broken.push(`${reader} was told that ${claim} leads ${place}, others ${known}`);
    }
    this.#claims.set(place, known ?? claim);
  }
}
