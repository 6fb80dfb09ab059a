import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '@herald/testbed/properties';
import { parseToken, type TokenLike, printableToken } from './token.ts';

const epochMax = 2n ** 63n - 1n;

test('a token parses the same from numbers, bigints and decimal strings', async () => {
  const lineages = fc.nat(2 ** 32 - 1);
  await fc.assert(
    fc.property(lineages, fc.bigInt({ min: 0n, max: epochMax }), (lineage, epoch) => {
      const token = { lineage, epoch };
      const texts = { lineage: String(lineage), epoch: String(epoch) };
      const same: TokenLike[] = [token, texts, { lineage: BigInt(lineage), epoch: texts.epoch }];
      if (epoch <= Number.MAX_SAFE_INTEGER) same.push({ lineage, epoch: Number(epoch) });
      for (const given of same) assert.deepEqual(parseToken(given), token);
    }),
  );
});

test('the error for an invalid token names the field, the value and the expected form', () => {
  const wanted = 'must be a whole number from 0 to 2^63 - 1';
  const notExact = 'must be a bigint or a text above 2^53 - 1, where a number is not exact';
  for (const [epoch, rule] of [
    ...[undefined, null, true, 1.5, NaN, Infinity, -1, -1n].map((value) => [value, wanted]),
    ...['', ' 7', '0x11', '1e3', '-1', '7.0', '١٧'].map((value) => [value, wanted]),
    ...[epochMax + 1n, String(epochMax + 1n), '0'.repeat(20)].map((value) => [value, wanted]),
    ...[2 ** 53, 2 ** 60].map((value) => [value, notExact]),
  ]) {
    const got = typeof epoch === 'string' ? JSON.stringify(epoch) : String(epoch);
    assert.throws(() => parseToken({ lineage: 0, epoch: epoch as bigint }), {
      code: 'INVALID_VALUE',
      field: 'epoch',
      message: `epoch: ${String(rule)}, got ${got}`,
    });
  }
  assert.throws(() => parseToken({ lineage: 2 ** 32, epoch: 1n }), {
    message: 'lineage: must be a whole number from 0 to 2^32 - 1, got 4294967296',
  });
  for (const nothing of [null, undefined]) {
    assert.throws(() => parseToken(nothing), { field: 'lineage', message: /got undefined$/ });
  }
  assert.throws(() => parseToken({ lineage: [] as never, epoch: 1n }), {
    message: /got an object$/,
  });
});

test('a token has a text and JSON, but comparing it with < throws', () => {
  const token = printableToken({ lineage: 0, epoch: 100n });
  const [older, newer] = [printableToken({ lineage: 0, epoch: 99n }), token] as unknown[] as [
    string,
    string,
  ];
  assert.throws(() => newer < older, /compareTokens/);
  assert.throws(() => newer >= '0:99', /compareTokens/);
  assert.deepEqual(['is ' + newer, [newer].join()], ['is 0:100', '0:100']);
  assert.equal(JSON.stringify(token), '{"lineage":0,"epoch":"100"}');
  assert.deepEqual(structuredClone(token), token);
});
