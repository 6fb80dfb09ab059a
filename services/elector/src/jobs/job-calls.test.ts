import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { JobCalls, jobCallsMax } from './job-calls.ts';

test('calls of jobs are bounded; a renewal goes first, then writes, then reads', async () => {
  const begun: string[] = [];
  const ends: ((error?: Error) => void)[] = [];
  const call = (name: string) =>
    new Promise<string>((resolve, reject) => {
      begun.push(name);
      ends.push((error) => {
        if (error === undefined) resolve(name);
        else reject(error);
      });
    });
  let endRenewal = (): void => undefined;
  const renewal = new Promise<void>((resolve) => (endRenewal = resolve));
  const calls = new JobCalls(() => renewal);
  const read = (name: string) => calls.read(() => call(name));

  const failing = assert.rejects(read('failing'));
  for (let count = 1; count < jobCallsMax; count++) void read('early');
  const late = [read('read'), calls.write(() => call('write'))];
  const begunLate = async (): Promise<readonly string[]> => {
    await nextTurn();
    return begun.slice(jobCallsMax);
  };
  ends[0]?.(new Error('no answer'));
  await failing;
  assert.deepEqual(await begunLate(), []);
  endRenewal();
  assert.deepEqual(await begunLate(), ['write']);
  ends[1]?.();
  assert.deepEqual(await begunLate(), ['write', 'read']);
  for (const end of ends) end();
  assert.deepEqual(await Promise.all(late), ['read', 'write']);

  await nextTurn();
  begun.length = 0;
  for (let count = 0; count <= jobCallsMax; count++) void read('again');
  assert.equal(begun.length, jobCallsMax, 'every place is free again');
});
