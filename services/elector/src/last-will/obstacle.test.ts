/**
 * `integration-tests/packaging/runtimes.slow.test.mjs` builds real executables with Node and Bun. The other packagers
 * need downloads.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyNoGuardian, type Host } from './obstacle.ts';

const plain = { env: {}, versions: {} };
const electron = { ...plain, versions: { electron: '30.0.0' } };

test('an executable that would start the service again gets no guardian', () => {
  const hosts: readonly Host[] = [
    { process: plain, Deno: { build: { standalone: true } } },
    { process: { ...plain, pkg: {} } },
    { process: { ...plain, __nexe: {} } },
    { process: electron },
    { process: { ...plain, env: { HERALD_GUARDIAN: 'code' } } },
  ];
  for (const host of hosts) {
    assert.match(whyNoGuardian(host) ?? '', /single executable/, JSON.stringify(host));
  }
});

test('Electron gets a guardian if it runs as Node', () => {
  const env = { ELECTRON_RUN_AS_NODE: '1' };
  assert.equal(whyNoGuardian({ process: { ...electron, env } }), undefined);
});
