/** The metrics of one member. Most are read at scrape time. Event counters and histograms are updated at each event. */

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly value: number;
  readonly labels?: Labels;
  /** Set for the samples of a histogram: `_bucket`, `_sum` or `_count`. */
  readonly suffix?: string;
}

export interface Metric {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly read: () => readonly Sample[];
}

export function samplesOf(label: string, values: Readonly<Record<string, number>>): Sample[] {
  return Object.entries(values).map(([key, value]) => ({ labels: { [label]: key }, value }));
}

export class Metrics {
  readonly #all: Metric[] = [];

  get all(): readonly Metric[] {
    return this.#all;
  }

  gauge(name: string, help: string, read: Metric['read']): void {
    this.#all.push({ name, help, type: 'gauge', read });
  }

  /** @param read Returns the counts since the start. */
  counter(name: string, help: string, read: Metric['read']): void {
    this.#all.push({ name, help, type: 'counter', read });
  }

  /** A counter of events. @returns A function that counts one event. */
  events(name: string, help: string): (labels: Labels) => void {
    const series = new Series(() => ({ value: 0 }));
    this.counter(name, help, () => series.all);
    return (labels) => {
      series.of(labels).value++;
    };
  }

  /** @returns A function that records one value. */
  histogram(
    name: string,
    help: string,
    bounds: readonly number[],
    beforeRead?: () => void,
  ): (labels: Labels, value: number) => void {
    const series = new Series(() => ({
      buckets: bounds.map((bound) => ({ bound, count: 0 })),
      sum: 0,
      count: 0,
    }));
    const read = (): Sample[] => {
      beforeRead?.();
      return series.all.flatMap(({ buckets, count, labels, sum }) => [
        ...[...buckets, { bound: '+Inf', count }].map((bucket) => ({
          suffix: '_bucket',
          labels: { le: String(bucket.bound), ...labels },
          value: bucket.count,
        })),
        { suffix: '_sum', labels, value: sum },
        { suffix: '_count', labels, value: count },
      ]);
    };
    this.#all.push({ name, help, type: 'histogram', read });
    return (labels, value) => {
      const state = series.of(labels);
      for (const bucket of state.buckets) if (value <= bucket.bound) bucket.count++;
      state.sum += value;
      state.count++;
    };
  }
}

/**
 * Holds a state for each combination of labels. Callers must always give the labels of a metric in
 * the same order.
 */
class Series<State> {
  readonly #byLabels = new Map<string, State & { readonly labels: Labels }>();
  readonly #create: () => State;

  constructor(create: () => State) {
    this.#create = create;
  }

  get all(): (State & { readonly labels: Labels })[] {
    return [...this.#byLabels.values()];
  }

  of(labels: Labels): State {
    const key = Object.values(labels).join('\n');
    return this.#byLabels.getOrInsertComputed(key, () => ({ ...this.#create(), labels }));
  }
}
