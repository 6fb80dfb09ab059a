import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { InvalidValueError } from './errors.ts';
import { redactedMessage } from './thrown.ts';

test('instanceof recognises only a real InvalidValueError, even from another module copy', async () => {
  const url = new URL('./errors.ts?copy', import.meta.url).href;
  const copy = (await import(url)) as { InvalidValueError: typeof InvalidValueError };
  const renamed = Object.assign(new copy.InvalidValueError('a', 'b'), { name: 'Renamed' });
  const namesake = Object.assign(new Error(), { name: 'InvalidValueError' });
  const values: unknown[] = [renamed, namesake, null, 'text'];
  assert.deepEqual(
    values.map((value) => value instanceof InvalidValueError),
    [true, false, false, false],
  );
  class Special extends InvalidValueError {}
  assert.ok(new Special('a', 'b') instanceof Special);
  assert.ok(!(renamed instanceof Special));
});

test('redactedMessage reads the message of an error from another realm', () => {
  assert.equal(redactedMessage(runInNewContext('new Error("foreign")')), 'foreign');
});
