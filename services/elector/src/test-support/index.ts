/** What the tests of other packages may see of an elector's insides. */
export { runtimeOf } from '../candidacy.ts';
