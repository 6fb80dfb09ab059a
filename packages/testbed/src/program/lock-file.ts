/**
 * Stalls the readers of a file with the kind of lock that file servers take (`F_SETLEASE`). It needs Linux and perl.
 */
import { eventually } from '../eventually.ts';
import { Program } from './program.ts';

interface FileLock extends AsyncDisposable {
  /** Resolves when a process has tried to open the file. Linux ends the lock 45 s later. */
  met(): Promise<void>;
}

/** The lock is refused while another process has the file open. */
const script = `$| = 1; $SIG{IO} = sub { print "met\\n" }; open(F, "+<", $ARGV[0]) or die $!;
  select(undef, undef, undef, 0.01) until fcntl(F, 1024, 1); print "held\\n"; sleep while 1`;

export async function lockFile(path: string): Promise<FileLock> {
  const holder = new Program(['perl', '-e', script, path]);
  const printed = async (word: string): Promise<void> => {
    await eventually(`the lock on ${path} to be ${word}`, () => holder.stdout.includes(word));
  };
  await printed('held');
  return {
    met: () => printed('met'),
    [Symbol.asyncDispose]: async () => {
      await holder.kill();
    },
  };
}
