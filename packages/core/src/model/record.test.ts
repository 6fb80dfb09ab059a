/** The age, validity and expiry of a held record. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import { held, sealed, version } from '../test-support/fixtures.ts';
import { ageMs, recordStatus, validForMs } from './record.ts';

describe('age and validity', () => {
  const claim = held(sealed({ version: version(1), validityMs: 3000 }), {
    appliedAtMs: 500,
    ageAtApplyMs: 100,
  });

  it("P4: a record's age is its age on arrival plus the time since then", () => {
    assert.equal(ageMs(claim, 500), 100);
    assert.equal(ageMs(claim, 1500), 1100);
    assert.equal(ageMs(claim, 400), 100, 'a reading from before the arrival adds nothing');
  });

  it('P4: the remaining validity is the stated validity minus the age, and is never negative', () => {
    assert.equal(validForMs(claim, 500), 2900);
    assert.equal(validForMs(claim, 3400), 0);
    assert.equal(validForMs(claim, 90_000), 0);
  });

  it('P4: a record expires exactly when its age reaches validityMs', () => {
    assert.equal(recordStatus(claim, 3399), 'current');
    assert.equal(recordStatus(claim, 3400), 'expired');
  });

  it('P4: a record that is too old on arrival is expired at once', () => {
    const old = held(sealed({ version: version(1), validityMs: 3000 }), { ageAtApplyMs: 3000 });
    assert.equal(recordStatus(old, 0), 'expired');
  });

  it('P4: a record without a leader has the status "vacant" at any age', () => {
    const vacancy = held(sealed({ version: version(1), vacancy: true }));
    assert.equal(recordStatus(vacancy, 0), 'vacant');
    assert.equal(recordStatus(vacancy, 1e9), 'vacant');
    assert.equal(validForMs(vacancy, 0), 0);
  });
});
