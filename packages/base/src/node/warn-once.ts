/** Emits each warning about keys only once, because many clients of one process may use the same keys. */
import { dropOldest } from '../oldest.ts';

const topics = new Set<string>();
const topicsMax = 256;

/** Warns unless this process has warned of `topic` before. */
export function warnOnce(text: string, topic = text): void {
  if (topics.has(topic)) return;
  topics.add(topic);
  dropOldest(topics, topicsMax);
  process.emitWarning(text, 'HeraldWarning');
}
