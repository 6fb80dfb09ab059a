/**
 * The last leaderships of each election, and why they ended (P16). Each leader writes its own entry
 * into one key, and `list.ts` derives everything else when that key is read.
 */
export { HistoryReaders } from './readers.ts';
export { historyPrefix } from './entries.ts';
export { readHistory } from './read.ts';
export { HistoryWriter } from './writer.ts';
