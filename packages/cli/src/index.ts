/** The library for programs that lead: an embedded elector, a guard for their server, and a fence for their writes. */
// eslint-disable-next-line no-restricted-syntax -- the list that one can read is there
export * from '@herald/elector';
