/** A wall clock that is ahead or behind, through libfaketime. Go programs such as etcd ignore it. */
import { run } from '../program/run.ts';
import { TestbedError } from '../testbed-error.ts';

/**
 * The variables that shift a program's clock. The program `faketime` is not used for that, because it stays between us
 * and the program, and passes no signal on.
 */
export async function clockVariables(aheadSeconds: number): Promise<Record<string, string>> {
  if (aheadSeconds === 0) return {};
  const library = await run({}, 'faketime', '-m', '-f', '+0', 'printenv', 'LD_PRELOAD').catch(
    (cause: unknown) => {
      const message = 'a shifted clock needs faketime: apt-get install faketime';
      throw new TestbedError('unavailable', message, { cause });
    },
  );
  return {
    LD_PRELOAD: library.trim(),
    FAKETIME: `${aheadSeconds > 0 ? '+' : ''}${aheadSeconds}`,
    // The monotonic clock stays the same on all hosts, so that tests can order their events.
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    // With this workaround of libfaketime, timed waits on the monotonic clock return at once.
    FAKETIME_FORCE_MONOTONIC_FIX: '0',
  };
}
