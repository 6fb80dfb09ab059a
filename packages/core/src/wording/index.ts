/** The wording that the commands and the web UI share, so that both report the same in the same way. */
export { historyRows, historyTitles } from './history.ts';
export type { HistoryRow } from './history.ts';
export { formatMoment, formatSpan } from './time.ts';
