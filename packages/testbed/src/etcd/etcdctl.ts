/** Runs etcd's own programs, ignoring any etcd settings in the environment. */
import { delimiter, resolve } from 'node:path';
import { run } from '../program/run.ts';
import { cacheFolder } from './etcd-cache.ts';

/** Enough for a backup on a busy machine. */
const timeoutMs = 60_000;

/**
 * The environment of etcd and its tools. Their variables are removed, because they would override
 * or add to our flags.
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

/** Runs an etcd tool, and resolves with its output. */
export function runEtcdTool(
  env: NodeJS.ProcessEnv,
  tool: 'etcdctl' | 'etcdutl',
  words: readonly string[],
): Promise<string> {
  return run({ env, timeoutMs }, tool, ...words);
}

/** Runs etcdctl, to check an etcd's content independently of Herald. */
export function etcdctl(endpoint: string, ...words: readonly string[]): Promise<string> {
  return runEtcdTool(etcdEnvironment(), 'etcdctl', ['--endpoints', endpoint, ...words]);
}
