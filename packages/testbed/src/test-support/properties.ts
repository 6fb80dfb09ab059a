/**
 * fast-check with a fixed seed, so that a property test has the same result in each run. `PROPERTY_SEED` chooses other
 * cases. This folder is not published.
 */
import fc from 'fast-check';

const given = process.env['PROPERTY_SEED'] ?? '1';
if (!/^-?\d+$/.test(given)) {
  throw new TypeError(`PROPERTY_SEED must be a whole number, such as 7, got "${given}"`);
}
fc.configureGlobal({ seed: Number(given) });

export { fc };
