/** Text formatting that the CLI and the web UI share, so that their output is consistent. */
export { historyRows, historyTitles } from './history.ts';
export type { HistoryRow } from './history.ts';
export { listNames } from './names.ts';
export { formatMoment, formatSpan, formatTime } from './time.ts';
export { visibleText } from './visible-text.ts';
