/** Tests the ordering of sign-ins, with a mocked `Authenticate` call. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processClock } from '../time/clock.ts';
import { SignIn } from './sign-in.ts';

const user = { username: 'herald', password: 'secret' };
const options = { user: () => user, clock: processClock, random: () => 0 };

test('P15.5: a late sign-in does not replace a newer token', async () => {
  const signIn = new SignIn(options);
  let answer: (text: string) => void = () => undefined;
  const late = signIn.fetch(undefined, () => new Promise((resolve) => (answer = resolve)));
  const newer = await signIn.fetch(undefined, () => Promise.resolve('newer'));
  answer('late');
  await new Promise(setImmediate);
  assert.equal(await late, newer);
  assert.equal(signIn.token, newer);
});

test('the password is reloaded before each sign-in, but not while the auth token is valid', async () => {
  let reads = 0;
  const signIn = new SignIn({
    ...options,
    user: () => ({ ...user, password: `read ${reads}` }),
    refresh: async () => {
      await new Promise(setImmediate);
      reads++;
    },
  });
  const authenticate = ({ password }: typeof user) => Promise.resolve(password);
  const first = await signIn.fetch(undefined, authenticate);
  await signIn.fetch(undefined, authenticate);
  const second = await signIn.fetch(first, authenticate);
  assert.deepEqual([first.text, second.text], ['read 1', 'read 2']);
});
