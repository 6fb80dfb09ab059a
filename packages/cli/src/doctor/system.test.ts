import assert from 'node:assert/strict';
import { test } from 'node:test';
import { onPlatform } from '@herald/testbed';
import { checkLimits } from './system.ts';

test('free memory is checked on Linux, but not on macOS, where caches count as used', () => {
  const isCheckedOn = (platform: NodeJS.Platform): boolean => {
    return onPlatform(platform, checkLimits).some(({ subject }) => subject === 'free memory');
  };
  assert.deepEqual([isCheckedOn('linux'), isCheckedOn('darwin')], [true, false]);
});
