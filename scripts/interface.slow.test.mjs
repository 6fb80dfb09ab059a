import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { listInterface, readSnapshot, snapshotFile } from './interface.mjs';

const [present, snapshot] = [await listInterface(), readSnapshot()];
const without = (lines, others) => lines.filter((line) => !others.includes(line));

describe('the public interface', () => {
  it(`has everything in ${snapshotFile}; if you removed a line on purpose, run "npm run interface"`, () => {
    assert.deepEqual(without(snapshot, present), []);
  });

  it('has nothing that the snapshot lacks; if it has, run "npm run interface"', () => {
    assert.deepEqual(without(present, snapshot), []);
  });
});
