/**
 * Loaded with `--import` into an unmodified program, so that its parent process can cut it off from
 * the network.
 */
import { setCutOff, watchConnections } from './cut-off.ts';

/** The message that the parent sends over Node's IPC channel. */
export interface CutOffOrder {
  readonly isCutOff: boolean;
}

watchConnections();
process.on('message', (order) => {
  setCutOff((order as CutOffOrder).isCutOff);
});
// The channel must not keep the program alive.
process.channel?.unref();
