import { sum } from './figures.ts';

/** Reads a metric of one etcd member, summed over all its labels. */
export async function readEtcdMetric(endpoint: string, name: string): Promise<number> {
  const metrics = await (await fetch(`${endpoint}/metrics`)).text();
  const series = metrics.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)$`, 'gm'));
  return sum([...series].map(([, value]) => Number(value)));
}
