/** Runs etcd's own programs, with no settings but ours. */
import { delimiter, resolve } from 'node:path';
import { run } from '../program/run.ts';
import { cacheFolder } from './etcd-cache.ts';

/** For a backup, on a busy machine. */
const timeoutMs = 60_000;

/**
 * The environment of etcd and its tools. They take any flag from there, and ours shall be the only ones.
 *
 * @param programs The folder of another version; default: what ETCD_PROGRAMS names.
 */
export function etcdEnvironment(
  env: NodeJS.ProcessEnv = process.env,
  programs = env['ETCD_PROGRAMS'],
): NodeJS.ProcessEnv {
  const others = Object.entries(env).filter(([name]) => !/^ETCD(CTL)?_/.test(name));
  const path = [programs && resolve(programs), env['PATH'], cacheFolder(env)]
    .filter(Boolean)
    .join(delimiter);
  return { ...Object.fromEntries(others), PATH: path };
}

/** Runs one of them to its end; resolves with what it printed. */
export function runEtcdTool(
  env: NodeJS.ProcessEnv,
  tool: 'etcdctl' | 'etcdutl',
  words: readonly string[],
): Promise<string> {
  return run({ env, timeoutMs }, tool, ...words);
}

/** etcd's own command line, as a second opinion on what is in an etcd. */
export function etcdctl(endpoint: string, ...words: readonly string[]): Promise<string> {
  return runEtcdTool(etcdEnvironment(), 'etcdctl', ['--endpoints', endpoint, ...words]);
}
