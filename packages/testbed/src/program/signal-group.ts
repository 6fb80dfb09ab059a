/** Signals the process group that `pid` leads. It is no error if the group has ended. */
export function signalGroup(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(-pid, signal);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // macOS answers EPERM if only zombies are left (`killpg1` in XNU's bsd/kern/kern_sig.c).
    const hasEnded = code === 'ESRCH' || (code === 'EPERM' && process.platform === 'darwin');
    if (!hasEnded) throw error;
  }
}
