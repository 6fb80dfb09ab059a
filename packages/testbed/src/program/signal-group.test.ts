import assert from 'node:assert/strict';
import { it } from 'node:test';
import { onPlatform } from '../platform.ts';
import { signalGroup } from './signal-group.ts';

it('a process group counts as ended after ESRCH, and on macOS also after EPERM', (t) => {
  const failsOn = (platform: NodeJS.Platform, code: string): boolean => {
    const { mock } = t.mock.method(process, 'kill', () => {
      throw Object.assign(new Error(`kill ${code}`), { code });
    });
    try {
      onPlatform(platform, () => signalGroup(process.pid, 'SIGCONT'));
      return false;
    } catch {
      return true;
    } finally {
      mock.restore();
    }
  };
  const codes = ['ESRCH', 'EPERM', 'EINVAL'];
  const failures = (platform: NodeJS.Platform) => codes.filter((code) => failsOn(platform, code));
  assert.deepEqual(failures('darwin'), ['EINVAL']);
  assert.deepEqual(failures('linux'), ['EPERM', 'EINVAL']);
});
