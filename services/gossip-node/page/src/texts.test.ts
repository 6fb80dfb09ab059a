import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { describeEvent } from './event-text.ts';
import { keepUnits, listed, parseVisible } from './texts.ts';
import { describeReplay, describeWave, waveOf } from './wave.ts';

const at = '2026-01-01T12:00:00Z';

describe('texts of the page', () => {
  it('keep a number on one line with its unit', () => {
    assert.equal(keepUnits('3 ms to 1 min 9 s so far'), '3\u00a0ms to 1\u00a0min 9\u00a0s so far');
  });

  it('name a few members, and count the others', () => {
    assert.equal(listed(['a', 'b']), 'a, b');
    assert.equal(listed(['a', 'b'], 1_002), 'a, b and 1,000 more');
  });

  it('describe a change', () => {
    const change = {
      at,
      kind: 'leader',
      election: 'payments',
      leaderId: 'a',
      epoch: '17',
    } as const;
    const text = { tone: 'good', headline: 'a leads payments', detail: 'epoch 17' };
    assert.deepEqual(describeEvent(change), text);
  });

  it('do not date a leadership or a member from the start of the node', () => {
    const { detail } = describeEvent({ at, kind: 'leader', epoch: '17', beganEarlier: true });
    assert.equal(detail, 'epoch 17 · began before this node heard of it');
    assert.equal(describeEvent({ at, kind: 'joined', members: ['a'] }).headline, 'a first seen');
  });

  it('describe members that were lost together as one event', () => {
    const gone = { at, kind: 'unreachable', members: ['a', 'b'], count: 12 } as const;
    const { headline, detail } = describeEvent(gone);
    assert.deepEqual([headline, detail], ['12 members cannot be reached', 'a, b and 10 more']);
    const one = { ...gone, members: ['a'], count: 1 };
    assert.equal(describeEvent(one).headline, 'a cannot be reached');
  });

  it('state how fast an update spread', () => {
    const entries = [0, 4, 12, 31].map((ageMs, index) => ({ nodeId: `${index}`, hops: 1, ageMs }));
    const wave = waveOf(entries);
    assert.equal(describeWave(wave), 'half within 4 ms, all within 31 ms');
    assert.equal(wave.slowedBy, 84);
  });
});

it('a replay is called slow motion', () => {
  const text = describeReplay({ halfMs: 40, allMs: 80, slowedBy: 32 }, 12);
  assert.equal(text, 'Replay in slow motion (1/32 speed): 12 ms after the change');
});

it('invisible characters from the node are escaped, so that they cannot reorder the page', () => {
  const json = JSON.stringify([{ heldBy: 'a\u202eb\u200b', zone: '👩‍💻 שלום' }]);
  assert.deepEqual(parseVisible(json), [{ heldBy: 'a\\u202eb\\u200b', zone: '👩‍💻 שלום' }]);
});
