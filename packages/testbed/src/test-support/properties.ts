/**
 * fast-check with a fixed seed, so that a property test has the same result in each run. `PROPERTY_SEED` chooses other
 * cases. This folder is not published.
 */
import * as fc from 'fast-check';

const given = process.env['PROPERTY_SEED'] ?? '1';
if (!/^-?\d+$/.test(given)) {
  throw new TypeError(`PROPERTY_SEED must be a whole number, such as 7, got "${given}"`);
}
fc.configureGlobal({ seed: Number(given) });

const firstSurrogate = 0xd800;
const surrogates = 0x800;

/**
 * Any code point, as a `unit` of `fc.string`. fast-check's own `binary` has the same values, but first fills a map with
 * all of them, which takes two seconds.
 */
export const anyCharacter = fc.integer({ min: 0, max: 0x10ffff - surrogates }).map(
  (index) => String.fromCodePoint(index < firstSurrogate ? index : index + surrogates),
  // With this inverse mapping, fast-check also tries its list of dangerous strings, such as
  // `__proto__`.
  (text) => {
    const [character, ...more] = typeof text === 'string' ? text : [];
    const code = character?.codePointAt(0);
    if (code === undefined || more.length > 0) throw new TypeError('not one character');
    return code < firstSurrogate ? code : code - surrogates;
  },
);

export { fc };
