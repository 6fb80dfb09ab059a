/** Shell scripts that note the signals which they get, under a real `CommandGroup`. */
import { chmodSync, copyFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { eventually, temporaryFolder } from '@herald/testbed';
import { CommandGroup, type StopOptions } from '../run/command-group.ts';

const files = {
  note: 'echo "$1" >>events',
  /** Notes each signal, and after the first ends when it is released. */
  server: `trap 'asked=1; sh note "server asked"' TERM QUIT; echo $$ >pid
    until [ -n "$asked" ] && [ -e released ] || ! [ -e note ]; do sleep 0.02; done; sh note 'server ends'`,
  upload: `echo $$ >pid; until [ -e released ] || ! [ -e note ]; do sleep 0.02; done; sleep 0.1; sh note 'upload ends'`,
  /** Its task dies at a signal, like that of Celery's worker. */
  pool: `(echo $$ >pid; until [ -e released ] || ! [ -e note ]; do sleep 0.02; done; sh note 'task ends') &
    trap 'sh note "pool asked"' TERM; : >trapped; until wait; do :; done`,
};

export async function start(t: TestContext, script: string, options: Partial<StopOptions> = {}) {
  const { path } = await temporaryFolder('herald-stopping');
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  // A process that executes an unreadable file forbids core dumps, so `hidepid` hides it.
  copyFileSync('/bin/sh', join(path, 'unreadable'));
  chmodSync(join(path, 'unreadable'), 0o111);
  const read = (name: string) =>
    existsSync(join(path, name)) ? readFileSync(join(path, name), 'utf8') : '';
  const command = ['sh', '-c', `cd "$0"; exec >/dev/null 2>&1; ${script}`, path];
  const group = await CommandGroup.create(
    command,
    {},
    { stopTimeoutMs: 600_000, endsDaemons: true, ...options },
  );
  const release = () => writeFileSync(join(path, 'released'), '');
  t.after(() => group.kill());
  group.begin();
  const pid = await eventually('it runs', () => Number(read('pid')) || undefined);
  if (script.includes('pool'))
    await eventually('its trap', () => existsSync(join(path, 'trapped')));
  const events = () => read('events').split('\n').slice(0, -1);
  const asked = () => eventually('the signal', () => events().length > 0);
  return { asked, events, group, pid, path, read, release };
}

export const served = ['server asked', 'server ends'];
export const pooled = ['pool asked', 'task ends'];
