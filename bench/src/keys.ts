/** Herald is measured with keys, as it is run. */
import { runHerald, TestbedError } from '@herald/testbed';

/** Writes the key folders of a cluster into `folder`: `elector`, `node`, `client` and `operator`. */
export async function makeKeys(folder: string): Promise<string> {
  const { exit, stderr } = await runHerald(['certs', '--cluster', 'bench', '--out', folder]);
  if (exit !== 0) throw new TestbedError('failed', `herald certs: ${stderr}`);
  return folder;
}

/** For `startHerald`, whose programs otherwise speak plain text. */
export function keyVariables(keys: string, holder: 'elector' | 'node'): Record<string, string> {
  return { HERALD_INSECURE: 'false', HERALD_KEYS: `${keys}/${holder}` };
}
