/** Counts the frames and bytes of all links. */
import { gossipService, type ReceivedMessage, type SentMessage } from '@herald/wire';

export type FrameCounts = Readonly<FrameCounter['counts']>;

/** Serialiser and deserialiser of the link service. They count frames and bytes. */
export class FrameCounter {
  readonly counts = {
    framesSent: 0,
    framesReceived: 0,
    /** The size of the encoded frames, without HTTP/2 and TCP overhead (about 20 to 80 bytes per frame). */
    bytesSent: 0,
    bytesReceived: 0,
    /** Frames of a kind that this build does not know. They are ignored. */
    framesUnknown: 0,
    /** Frames that violated the protocol. The link of each such frame was closed. */
    framesMalformed: 0,
  };

  readonly encode = (message: SentMessage): Buffer => {
    const bytes = gossipService.link.requestSerialize(message);
    this.counts.framesSent += framesIn(message);
    this.counts.bytesSent += bytes.byteLength;
    return bytes;
  };

  readonly decode = (bytes: Buffer): ReceivedMessage => {
    const message = gossipService.link.requestDeserialize(bytes);
    this.counts.framesReceived += framesIn(message);
    this.counts.bytesReceived += bytes.byteLength;
    if (message.kind === 'unknown') this.counts.framesUnknown++;
    if (message.kind === 'malformed') this.counts.framesMalformed++;
    return message;
  };
}

function framesIn(message: SentMessage | ReceivedMessage): number {
  return message.kind === 'pushes' ? message.pushes.length : 1;
}
