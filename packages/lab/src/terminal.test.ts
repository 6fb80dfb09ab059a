import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { Terminal } from './terminal.ts';

function write(isTTY: boolean): string {
  const output = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY });
  const terminal = new Terminal(output as unknown as NodeJS.WriteStream);
  terminal.progress('nodes', '1 of 2', false);
  terminal.progress('nodes', '2 of 2', true);
  terminal.progress('measuring', '', false);
  terminal.row('leader', 'elector-1');
  return String(output.read());
}

test('a file gets plain text, and only the last state of a progress row', () => {
  assert.equal(write(false), '   nodes                2 of 2\n   leader               elector-1\n');
});

test('a terminal redraws progress in place, and what comes next has a line of its own', () => {
  assert.match(write(true), /1 of 2.+2 of 2\n.*measuring.*\n.*elector-1\n$/);
});
