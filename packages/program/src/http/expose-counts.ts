/**
 * Exposes counts that a component keeps itself as a counter with one label. The values are copied
 * at each scrape.
 */
import { Counter, type Registry } from '@prometheus-io/client';

interface CountsDescription {
  readonly name: string;
  readonly help: string;
  readonly label: string;
}

/** @param read Returns the counts since the start, by the label's value. */
export function exposeCounts(
  registry: Registry,
  { name, help, label }: CountsDescription,
  read: () => Readonly<Record<string, number>>,
): void {
  new Counter({
    name,
    help,
    labelNames: [label],
    registers: [registry],
    collect() {
      this.reset();
      for (const [value, count] of Object.entries(read())) this.inc({ [label]: value }, count);
    },
  });
}
