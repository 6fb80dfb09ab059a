import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { createElector } from 'herald';
import { lead } from './lead.cjs';

const require = createRequire(import.meta.url);

for (const entry of [
  'herald',
  'herald/testing',
  'herald/client',
  'herald/client/testing',
  '@herald/client',
]) {
  const imported = await import(entry);
  const required = Object.entries(require(entry)).filter(([name]) => name !== '__esModule');
  assert.notEqual(required.length, 0);
  for (const [name, value] of required) assert.equal(imported[name], value, `${entry}: ${name}`);
}
await assert.rejects(createElector({}), (error) => error instanceof require('herald').ElectorError);

console.log(await lead({ createElector, createClient: require('@herald/client').createClient }));
