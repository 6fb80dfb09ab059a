/** Turns the raw results into the table, and into the sentences below it. */
import { readFileSync } from 'node:fs';
import { backlogCells, backlogTitles } from '../backlog-cost.ts';
import { grouped, median, percent, stacked, sum, unknown, type Table } from '../figures.ts';
import { callers, type Workload } from './callers.ts';
import { events } from './events.ts';
import type { Footprint } from './footprint.ts';
import { trialsOf, type EventResult, type Result } from './results.ts';
import { systems, type RecipeName, type SystemName } from './systems.ts';

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(ms < 1_000 ? 2 : 1)} s`;

export function rivalsTable(
  names: readonly SystemName[],
  results: readonly Result[],
  repeats: number,
): Table {
  const eventNames = callers.light.events;
  const outages = [['outage, failed calls', ...eventNames.map((event) => events[event].title)]];
  const safety = [
    ['', 'failed at any SIGTERM', 'two leaders', "after the store's return", "user's lines"],
  ];
  const atRest = [
    [
      'at rest',
      'three replicas: private (resident)',
      'their CPU',
      'store: private (resident)',
      'its CPU',
    ],
  ];
  for (const name of names) {
    const { title, usage } = systems[name];
    const own = results.filter(({ system }) => system === name);
    const trials = trialsOf(own);
    const at = (event: EventResult['event']) => trials.filter((each) => each.event === event);
    const rest = own.find((each) => each.event === 'rest');
    outages.push([title, ...eventNames.map((event) => outageCell(at(event), repeats))]);
    safety.push([
      title,
      totalFailedCell(at('sigterm')),
      overlapCell(trials),
      returnCell(at('store-down')),
      grouped(linesOf(usage.recipe)),
    ]);
    atRest.push([title, ...footprintCells(rest?.replicas), ...footprintCells(rest?.store)]);
  }
  return stacked([outages, safety, atRest]);
}

/** One row for each event and system, so that the systems of an event stand together. */
export function busyTable(
  { caller, perSecond }: Workload,
  names: readonly SystemName[],
  results: readonly Result[],
): Table {
  const rows = callers[caller].events.flatMap((event) =>
    names.flatMap((name) => {
      const trials = trialsOf(results).filter(
        (each) => each.system === name && each.event === event,
      );
      return trials.length === 0
        ? []
        : [[events[event].title, systems[name].title, ...backlogCells(trials)]];
    }),
  );
  const title = `${grouped(perSecond)} ${callers[caller].unit} a second`;
  return [[title, 'system', ...backlogTitles], ...rows];
}

export function describeLoad(results: readonly Result[]): string {
  const trials = trialsOf(results);
  const loads = [true, false].flatMap((isAlone) => {
    const own = trials.filter((each) => each.isAlone === isAlone).map(({ load }) => load);
    return own.length === 0
      ? []
      : `${median(own).toFixed(1)} ${isAlone ? 'alone' : 'side by side'}`;
  });
  const pauseMs = Math.max(...trials.map(({ callerPauseMs }) => callerPauseMs));
  return `The median load was ${loads.join(' and ')}, and no caller stalled for more than ${seconds(pauseMs)}.`;
}

export function brokenByHerald(results: readonly Result[]): string[] {
  return trialsOf(results)
    .filter(({ system }) => systems[system].usage.recipe === 'herald')
    .flatMap(({ system, event, overlapMs, ranTwice, failure }) =>
      [
        ...(overlapMs > 0 ? ['two replicas led at once (P1)'] : []),
        ...(ranTwice > 0 ? ['a call ran twice'] : []),
        ...(failure === undefined ? [] : [failure]),
      ].map((sentence) => `${system}, ${event}: ${sentence}`),
    );
}

function outageCell(all: readonly EventResult[], repeats: number): string {
  const alone = all.filter(({ isAlone }) => isAlone);
  const trials = alone.length > 0 ? alone : all;
  if (trials.length === 0) return unknown;
  const stuck = trials.filter(({ failure }) => failure !== undefined).length;
  return [
    seconds(median(trials.map(({ outageMs }) => outageMs))),
    `${grouped(median(trials.map(({ failed }) => failed)))} failed`,
    ...(trials.length === repeats ? [] : [`${trials.length} measured`]),
    ...(stuck === 0 ? [] : [`${stuck} not recovered`]),
  ].join(', ');
}

/** A median would hide a call that fails in only some deployments. */
function totalFailedCell(trials: readonly EventResult[]): string {
  return trials.length === 0 ? unknown : grouped(sum(trials.map(({ failed }) => failed)));
}

function overlapCell(trials: readonly EventResult[]): string {
  if (trials.length === 0) return unknown;
  const longestMs = Math.max(...trials.map(({ overlapMs }) => overlapMs));
  const late = sum(trials.map(({ lateCalls }) => lateCalls));
  const findings = [
    ...(longestMs > 0 ? [`up to ${seconds(longestMs)}`] : []),
    ...(late > 0 ? [`${late} late`] : []),
  ];
  return findings.join(', ') || 'never';
}

/** The median of the trials in which calls were interrupted. */
function returnCell(trials: readonly EventResult[]): string {
  if (trials.length === 0) return unknown;
  const times = trials.flatMap(({ returnMs }) => returnMs ?? []);
  if (times.length === 0) return 'no outage';
  const share = times.length < trials.length ? ` (${times.length} of ${trials.length})` : '';
  return seconds(median(times)) + share;
}

function footprintCells(footprint: Footprint | undefined): string[] {
  if (footprint === undefined) return [unknown, unknown];
  const { cores, privateMiB, rssMiB } = footprint;
  return [`${grouped(privateMiB)} (${grouped(rssMiB)}) MiB`, percent(cores)];
}

/** Blank lines, comments, imports and the type of the settings do not count. */
function linesOf(recipe: RecipeName): number {
  return (recipe === 'herald' ? [recipe] : [recipe, 'by-hand'])
    .map((name) => new URL(`recipes/${name}.ts`, import.meta.url))
    .map((file) => readFileSync(file, 'utf8').replace(/^export interface Tuning [^]*?^}/m, ''))
    .flatMap((source) => source.split('\n'))
    .filter((line) => !/^\s*($|\/\/|\/?\*|import )/.test(line)).length;
}
