/**
 * The last step of the set-up. `node ensure-main.ts` makes sure that an etcd is available, and with
 * `--etcd-programs` that the programs for the tests are. It prints nothing if they already are.
 * Exit codes are those of `herald`.
 */
import { TestbedError } from '../testbed-error.ts';
import { findEtcd } from './find-etcd.ts';

const say = (line: string): void => void process.stderr.write(`setup: ${line}\n`);
try {
  await findEtcd(process.env, { programs: process.argv.includes('--etcd-programs'), log: say });
} catch (error) {
  if (!(error instanceof TestbedError)) throw error;
  const { cause, code, message } = error;
  say(cause instanceof Error ? `${message}: ${cause.message}` : message);
  process.exitCode = code === 'bad-input' ? 2 : 3;
}
