import { writeFile } from 'node:fs/promises';
import { countOption, defineBenchmark, fileOption } from '../benchmark.ts';
import { median, tableOf, unknown } from '../figures.ts';
import { allWays, ways, type Way } from '../ways.ts';
import { events } from './events.ts';
import { findBreaches } from './judge.ts';
import { plotStaleness } from './plot.ts';
import { measureStaleness } from './watch-event.ts';

export const staleness = defineBenchmark({
  name: 'staleness',
  description: 'for how long a leader is named that is gone, when things break',
  options: {
    runs: countOption('runs', 5, 'How often each event takes place; all take two minutes'),
    plot: fileOption('plot', 'Also draw the figures into this file, as SVG'),
  },
  run: async (bench) => {
    const { runs, plot } = bench.options;
    const verdicts = await measureStaleness(bench, Object.values(events), runs);
    if (plot !== undefined) await writeFile(plot, plotStaleness(verdicts));
    for (const { event, way, wrongMs } of findBreaches(verdicts))
      bench.noteBroken([`${way} was wrong for ${wrongMs.toFixed(0)} ms (P4)`], event.title);
    const seconds = (ms: number): string => (ms / 1_000).toFixed(ms < 1_000 ? 2 : 1);
    const cellOf = (title: string) => (side: Way) => {
      const own = verdicts.filter(({ event, way }) => event.title === title && way === side);
      const times = own.map(({ wrongMs }) => wrongMs);
      if (times.length === 0) return unknown;
      return `${seconds(median(times))} (${seconds(Math.max(...times))})`;
    };
    const sides = Object.fromEntries(allWays.map((way) => [ways[way], way]));
    const rows = Object.fromEntries(
      Object.values(events).map(({ title }) => [title, cellOf(title)]),
    );
    return tableOf(sides, rows, 'event');
  },
});
