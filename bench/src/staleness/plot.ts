/** Plots the figures for the documents, as an SVG for light and dark backgrounds. */
import { median } from '../figures.ts';
import { allWays } from '../ways.ts';
import type { StalenessVerdict } from './judge.ts';

const width = 760;
const barsAt = 190;
const barsWidth = 480;
const headingHeight = 34;
const rowHeight = 17;
const legendHeight = 30;

const style = `
  text { font: 12px system-ui, sans-serif; fill: #24292f }
  .event { font-weight: 600 }
  .wrong { fill: #cf222e }
  .unknown { fill: #afb8c1 }
  .herald { fill: #0969da; font-weight: 600 }
  @media (prefers-color-scheme: dark) {
    text { fill: #e6edf3 }
    .wrong { fill: #f85149 }
    .unknown { fill: #484f58 }
    .herald { fill: #58a6ff }
  }`;

export function plotStaleness(verdicts: readonly StalenessVerdict[]): string {
  const rows = [...new Set(verdicts.map(({ event }) => event))].map((event) => ({
    title: event.title,
    bars: allWays.flatMap((way) => {
      const own = verdicts.filter((each) => each.event === event && each.way === way);
      const wrongMs = median(own.map((each) => each.wrongMs));
      const unknownMs = median(own.map((each) => each.unknownMs));
      return own.length === 0 ? [] : [{ way, wrongMs, unknownMs }];
    }),
  }));
  const all = rows.flatMap(({ bars }) => bars);
  const longestMs = Math.max(1, ...all.map(({ wrongMs, unknownMs }) => wrongMs + unknownMs));
  const parts: string[] = [];
  const text = (x: number, y: number, content: string, kind = ''): void => {
    parts.push(`<text x="${x}" y="${y}" class="${kind}">${content}</text>`);
  };
  const bar = (x: number, y: number, length: number, kind: string): void => {
    parts.push(`<rect x="${x}" y="${y - 10}" width="${length}" height="12" class="${kind}"/>`);
  };

  bar(barsAt, 18, 12, 'wrong');
  text(barsAt + 18, 18, 'names a leader that is gone');
  bar(barsAt + 200, 18, 12, 'unknown');
  text(barsAt + 218, 18, 'says “I do not know”');
  let y = legendHeight;
  for (const { title, bars } of rows) {
    y += headingHeight;
    text(0, y - 8, title, 'event');
    for (const { way, wrongMs, unknownMs } of bars) {
      y += rowHeight;
      const wrong = Math.round((wrongMs / longestMs) * barsWidth);
      const unknown = Math.round((unknownMs / longestMs) * barsWidth);
      text(12, y - 4, way, way.startsWith('herald-') ? 'herald' : '');
      bar(barsAt, y - 4, wrong, 'wrong');
      bar(barsAt + wrong, y - 4, unknown, 'unknown');
      text(barsAt + wrong + unknown + 6, y - 4, `${(wrongMs / 1_000).toFixed(2)} s`);
    }
  }
  const size = `viewBox="0 0 ${width} ${y + 8}" width="${width}" height="${y + 8}"`;
  const label = 'Seconds during which a leader was named that was gone';
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} role="img" aria-label="${label}">`,
    `<style>${style}\n</style>`,
    ...parts,
    '</svg>\n',
  ].join('\n');
}
