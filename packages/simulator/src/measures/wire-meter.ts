/**
 * Measures the cost of frames on the wire: their encoded bytes, plus the framing of gRPC and
 * HTTP/2. It has to be switched on, because encoding costs more than the simulation itself.
 */
import { gossipService, type SentMessage } from '@herald/wire';
import type { SimulatedMember, SimulationObserver } from '../observer.ts';

/** gRPC's message prefix (1 + 4 bytes) and HTTP/2's DATA frame header (9). TCP/IP's own are not counted. */
export const framingBytes = 5 + 9;

export class WireMeter implements SimulationObserver {
  #frames = 0;
  #bytes = 0;
  #isOn = false;
  readonly #framesByMember = new Map<SimulatedMember, number>();

  /** Resets the counts and starts measuring. */
  start(): void {
    this.#frames = 0;
    this.#bytes = 0;
    this.#framesByMember.clear();
    this.#isOn = true;
  }

  /** Stops measuring. Returns what all members have sent since the measurement started. */
  stop(): { readonly frames: number; readonly bytes: number } {
    this.#isOn = false;
    return { frames: this.#frames, bytes: this.#bytes };
  }

  /** The most frames that one member sent during the measurement. */
  get busiestFrames(): number {
    return Math.max(0, ...this.#framesByMember.values());
  }

  sent(member: SimulatedMember, message: SentMessage): void {
    if (!this.#isOn) return;
    this.#frames++;
    this.#framesByMember.set(member, 1 + (this.#framesByMember.get(member) ?? 0));
    this.#bytes += gossipService.link.requestSerialize(message).byteLength + framingBytes;
  }
}
